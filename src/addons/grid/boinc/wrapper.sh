#!/bin/sh
# Replaces BOINC's library for an ordinary program, which it runs in work/. The client's requests to suspend, resume and
# quit arrive in channel 0 of boinc_mmap_file. A channel is 1,024 bytes: a flag, which the receiver clears, and the text.
# A worker pod has no such file, and gets the program's exit code.
# The first $task_executables arguments are files that need their mode restored, and the rest are the program's.
chmod +x program 2>/dev/null
while [ $((task_executables -= 1)) -ge 0 ]; do chmod +x "work/$1" 2>/dev/null; shift; done
rm -f stopped overfull boinc_finish_called
export SKIFF_PROGRESS_FILE="$PWD/progress" SKIFF_CHECKPOINT_FILE="$PWD/checkpoint"
# The client numbers the devices of each type from 0, and writes -1 for a task that uses none.
device=$(sed -n 's/^<gpu_device_num>\([0-9]*\)<.*/\1/p' init_data.xml 2>/dev/null)
[ -z "$device" ] || export SKIFF_GPU_DEVICE="$device"
# A client enforces the disk limit itself. In a worker pod, it applies to what the program adds to the folder.
used_kib() { du -sk . 2>/dev/null | sed 's/[^0-9].*//'; }
max_kib=
# shellcheck disable=SC2154 # wrapper.ts sets it
[ -e boinc_mmap_file ] || [ -z "$task_disk_kib" ] || max_kib=$(($(used_kib) + task_disk_kib))
overfull() { [ -n "$max_kib" ] && [ "$(used_kib)" -gt "$max_kib" ]; }
stdin=input stdout=../output
[ -e work/input ] || stdin=/dev/null
# shellcheck disable=SC2154 # wrapper.ts sets it
[ "$task_outputs" = output ] || stdout=/dev/null
run() { cd work && exec "$@" <"$stdin" >"$stdout" 2>../errors; }
# A signal waits until the program's process ID is known.
early=
# shellcheck disable=SC2064 # each trap names its own signal
for name in HUP INT TERM; do trap "early=$name" $name; done
# A process group of its own, so that signals reach the program's children.
if command -v setsid >/dev/null; then run setsid ../program "$@" & else set -m; run ../program "$@" & fi
task=$!
signal() { kill -s "$1" -- "-$task" 2>/dev/null || kill -s "$1" "-$task" 2>/dev/null; }
stop() { : >stopped; signal KILL; }
# A signal to this process group ends the monitor too, and misses the program, whose own group may not exist yet.
die_of() { kill -s KILL "$task" 2>/dev/null; signal KILL; trap - "$1"; kill -s "$1" $$; }
# shellcheck disable=SC2064 # each trap names its own signal
for name in HUP INT TERM; do trap "die_of $name" $name; done
[ -z "$early" ] || die_of "$early"
# The client may be another user's process, as on macOS.
exists() { kill -0 "$1" || case $(LC_ALL=C; kill -0 "$1" 2>&1) in *ermitted*) ;; *) false ;; esac; }

# Another process may read the file at any time, and must never find it empty.
replace() { echo "$2" >"$1.new" && mv -f "$1.new" "$1"; }

# Sets `fraction` from the last line of the progress file. Worker pods send the file of that name.
read_progress() {
  [ -s progress ] || return
  value=$(tail -c 200 progress | LC_ALL=C tr '\r' '\n' | LC_ALL=C sed -n 's/[[:space:]]//g; y/,/./; s/\([0-9.]\)[eE]+*00*$/\1/; /./h; ${x;p;}')
  case $value in
    '') return ;;
    *[!0-9.eE-]* | *.*.*) value=invalid ;;
    [0-9][eE]-* | [0-9].*[eE]-*) ;;
    *[eE-]* | 1.*[1-9]*) value=invalid ;;
    0 | 1 | [01].* | .?*) ;;
    *) value=invalid ;;
  esac
  [ "$value" = "$fraction" ] || replace fraction "$value"
  fraction=$value
}

post() {
  at=$(($1 * 1024))
  [ -z "$(dd if=boinc_mmap_file bs=1 skip=$at count=1 | tr -d '\000')" ] || return
  printf '%s\000' "$2" | dd of=boinc_mmap_file bs=1 seek=$((at + 1)) conv=notrunc
  printf '\001' | dd of=boinc_mmap_file bs=1 seek=$at conv=notrunc
}

# Channel 5 of boinc_mmap_file carries the status for the client, in which seconds of running stand in for CPU time.
# Channel 6 announces a trickle message for the server. An offline client queues those without a limit, beside $0.
# shellcheck disable=SC3013 # dash and BusyBox have -nt
report() {
  if [ -e checkpoint ] && { [ ! -e saved ] || [ checkpoint -nt saved ]; }; then saved=$seconds; replace saved $saved; fi
  element="<fraction_done>${fraction:-0}</fraction_done>"
  times="<current_cpu_time>$seconds</current_cpu_time><checkpoint_cpu_time>$saved</checkpoint_cpu_time>"
  [ "$fraction/$saved" = "$shown" ] || { post 5 "$times$element" && shown=$fraction/$saved; }
  [ "$fraction" != "$sent" ] && [ $seconds -ge $due ] || return
  set -- "${0%/*}"/trickle_up_*
  [ $# -lt 256 ] && replace trickle_up.xml "$element" && post 6 '<have_new_trickle_up/>' || return
  sent=$fraction due=$((seconds + 60))
}

monitor() {
  saved=$(cat saved)
  case $saved in '' | *[!0-9]*) saved=0 ;; esac
  seconds=$saved due=$((saved + 3)) step=1 fraction='' sent='' shown=/$saved
  while sleep 1; do
    exists "$PPID" && exists $$ || { stop; return; }
    seconds=$((seconds + step))
    read_progress
    ! too_large || signal KILL
    [ $((seconds % 3)) -ne 1 ] || ! overfull || { : >overfull; signal KILL; }
    [ -e boinc_mmap_file ] || continue
    report
    request=$(dd if=boinc_mmap_file bs=1024 count=1 | tr '\000' '\n' | sed 1q)
    [ -n "$request" ] || continue
    dd if=/dev/zero of=boinc_mmap_file bs=1 count=1 conv=notrunc
    case $request in
      *'<suspend/>'*) step=0; signal STOP ;;
      *'<resume/>'*) step=1; signal CONT ;;
      *'<quit/>'* | *'<abort/>'*) stop ;;
    esac
  done
}

set +m
monitor >/dev/null 2>&1 &
monitor=$!
wait "$task" 2>/dev/null
status=$?
kill "$monitor" 2>/dev/null
signal KILL
[ "$status" -ne 0 ] && [ -e stopped ] && exit "$status"
if [ -e overfull ] || overfull; then : >overfull; [ "$status" -ne 0 ] || status=1; fi
# The client puts this text into a CDATA section.
[ "$status" -eq 0 ] || tail -c 250 errors | LC_ALL=C sed 's/]]>/]] >/g' >&2
[ ! -e boinc_mmap_file ] || finish "$status"
# shellcheck disable=SC2154 # wrapper.ts sets it
if [ "$status" -ne 0 ] && too_large; then echo "$task_too_large" >&2; elif [ -e overfull ]; then echo "$task_overfull" >&2; fi
exit "$status"
