#!/bin/sh
# Usage: list-changes.sh begin|compare|confirm VOLUMES NAME STATE
# Finds what has changed in VOLUMES/NAME. The lists are files in STATE, so memory does not grow with the volume.
# "begin" lists the entries. "compare" lists them again, and sorts their paths into "changed" and "unchanged".
# "confirm" prints "same" if they are as they were last listed.
set -eu
name=$3 state=$4
cd "$2"

sorted() { sort -z -S 16M -T "$state" "$@"; }
# No program can change a file without its ctime. The inode tells apart the files of two renamed directories.
list() {
  status=0
  find "$name" ! -type s -printf '%y %i %C@ %p\0' >"$state/found" || status=$?
  sorted -o "$state/$1" "$state/found" || exit
  return "$status"
}
paths() {
  cut -z -d ' ' -f 4- "$1" >found
  sorted -o "$2" found
}

# The destination misses unchanged files if their directory is renamed and later gets its name back.
# STATE.read has a line "./PATH" for each file that it has read. restic cannot report a name that is not UTF-8.
add_missed() {
  sed "s|^\.|$name|" "$state.read" | tr '\n' '\0' | sorted -o read
  comm -z -23 unchanged read >found
  LC_ALL=C.UTF-8 grep -azx '.*' found >missed || [ $? = 1 ]
  comm -z -23 unchanged missed >found
  mv found unchanged
  sorted -o changed changed missed
}

case $1 in
  # Files vanish while pods run. One that is not listed counts as changed.
  begin) list last 2>/dev/null || true ;;
  confirm) if list now 2>/dev/null && cmp -s "$state/last" "$state/now"; then echo same; fi ;;
  compare)
    list now
    cd "$state"
    # All but regular files count as changed, so that the changes have the whole structure.
    grep -az '^f' last >files || [ $? = 1 ]
    comm -z -12 files now >entries
    paths entries unchanged
    comm -z -13 files now >entries
    paths entries changed
    [ ! -e "$state.read" ] || add_missed
    mv now last
    ;;
esac
