#!/bin/sh
# What a validator's pod runs, after pod.sh. See ../listener/validator.ts.
# shellcheck disable=SC2154 # worker-script.ts sets the exit codes
need timeout
slot=$PWD/slot

# Sets `word` to the first or second argument, or writes the report of a failure. A crash can exit with any code, and
# a script that lost its last command with 0, so the validator must both exit with 0 and print its verdict.
ask() {
  yes=$1 no=$2
  shift 2
  rm -f stdout errors
  (cd slot/work && exec timeout -s KILL "$GRID_TIMEOUT" ../validator "$@") </dev/null >stdout 2>errors &
  wait $! 2>/dev/null
  status=$?
  word=$(tail -c 100 stdout | tail -n 1)
  case $status in
    0) { [ "$word" = "$yes" ] || [ "$word" = "$no" ]; } && return; problem="its last line was neither $yes nor $no" ;;
    124 | 137) problem="it was killed, after $GRID_TIMEOUT seconds or for lack of memory" ;;
    *) problem="it exited with code $status" ;;
  esac
  { echo failed; echo "$problem"; tail -c 200 errors; } >report
  false
}

judge() {
  chmod +x slot/validator
  for name in $GRID_EXECUTABLES; do chmod +x "slot/work/$name"; done
  ask valid invalid check "$slot/input" "$slot/output-$attempt" || return
  echo "$word" >report
  [ "$word" = valid ] || { tail -c 200 errors >>report; return; }
  for other in $others; do
    ask agree disagree compare "$slot/input" "$slot/output-$other" "$slot/output-$attempt" || return
    echo "$other $word" >>report
  done
}

while :; do
  case $(call question -X POST -o reply -w '%{http_code}') in
    200) { read -r task attempt others; prepare; } <reply || { pause; continue; } ;;
    410) cat reply; exit 0 ;;
    404) cat reply >&2; exit "$misconfigured" ;;
    *) pause; continue ;;
  esac
  judge
  echo "$task: $(head -n 1 report)"
  call "verdict/$task" -T report || pause
done
