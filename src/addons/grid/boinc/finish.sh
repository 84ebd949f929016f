#!/bin/sh
# Functions for guard.sh and wrapper.sh.
# shellcheck disable=SC2154 # wrapper.ts sets the variables whose names start with task_
too_large() {
  [ -n "$task_max_bytes" ] || return
  for file in $task_outputs; do [ -z "$(find "./$file" -prune -size "+${task_max_bytes}c" 2>/dev/null)" ] || return 0; done
  false
}

# A client doubles its delay before the next scheduler request for each task that exits with an error, up to four hours.
# So this always exits with 0, and marks a failure by a missing output and a message in the client's own format.
finish() {
  problem=
  [ "$1" -eq 0 ] || problem="process exited with code $1"
  ! too_large || problem=$task_too_large
  for file in $task_outputs; do [ -z "$problem" ] && [ -f "./$file" ] || rm -rf "./$file"; done
  [ -z "$problem" ] || echo "<message>$problem</message>" >&2
  echo 0 >boinc_finish_called
  exit 0
}
