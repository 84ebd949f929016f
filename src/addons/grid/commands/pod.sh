#!/bin/sh
# Functions for worker.sh and validator.sh, which run in an empty folder. They need a POSIX shell and curl.
# shellcheck disable=SC2154 # worker-script.ts sets the exit codes
need() { command -v "$1" >/dev/null || { echo "the image has no $1; choose another with $image_flag" >&2; exit "$misconfigured"; }; }
need curl
base="$GRID_URL$(cat "$GRID_SECRET/token")~${member:-$JOB_COMPLETION_INDEX}"
call() { path=$1; shift; curl -sS --connect-timeout 10 --speed-time 60 --speed-limit 1 --cacert "$GRID_SECRET/ca.crt" "$@" "$base/$path"; }
# As process 1, the shell would ignore the signal.
trap 'exit 143' TERM
pause() { sleep 5 & wait $!; }

# Fills a new slot/ with the files on stdin. Those that all tasks share are kept in cache/.
prepare() {
  chmod -R u+rwX slot 2>/dev/null; rm -rf slot; mkdir -p slot/work cache
  while read -r name target; do
    [ -e "cache/$name" ] || { call "files/$name" -f -o part && mv part "cache/$name"; } || return 1
    case $target in */*) mkdir -p "slot/${target%/*}" ;; esac
    case $name in *_input_* | *_task_*) mv "cache/$name" "slot/$target" ;; *) cp "cache/$name" "slot/$target" ;; esac || return 1
  done
}
