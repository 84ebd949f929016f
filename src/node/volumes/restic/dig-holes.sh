#!/bin/sh
# Usage: dig-holes.sh SCRATCH_FILE FILE...
# Turns the zeros of the files into holes, and keeps their times.
set -eu
times=$1
shift
for file; do
  # A program would lose its file capabilities.
  if [ -x "$file" ] && head -c 4 "$file" | grep -q ELF; then continue; fi
  touch -r "$file" "$times"
  # Where the file system has no holes, the zeros stay.
  fallocate --dig-holes "$file" || true
  touch -r "$times" "$file"
done
