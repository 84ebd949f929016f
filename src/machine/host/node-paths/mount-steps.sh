#!/bin/sh
# Usage: mount-steps.sh [OPTION SOURCE TARGET]...
# Calls mount(8) for each step. The source may be empty. "mkdir" and "umount" in place of the option call those.
set -e
while [ $# -gt 0 ]; do
  case $1 in
    mkdir) mkdir -p "$3" ;;
    umount) umount -n --no-canonicalize --lazy "$3" ;;
    *) mount -n --no-canonicalize "$1" ${2:+"$2"} "$3" ;;
  esac
  shift 3
done
