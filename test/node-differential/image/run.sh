#!/.probe/busybox sh
# shellcheck shell=dash
# The program of every container: run.sh BEHAVIOUR [ARGUMENT...]. README.md lists the words of BEHAVIOUR.
# It only reads, apart from its termination message and its marker in /dev/shm.

report() {
  echo '== arguments'; cat /proc/$$/cmdline; echo
  echo '== variables'; cat /proc/$$/environ; echo
  echo '== process'
  grep -hE '^(Umask|Uid|Gid|Groups|Cap|NoNewPrivs|Seccomp:|Max (open|proc|locked))' /proc/$$/status /proc/$$/limits
  echo "Directory: $(pwd -P)"
  [ $$ = 1 ] && echo 'First: yes'
  [ -t 0 ] && echo 'Terminal: yes'
  [ -p /dev/stdin ] && echo 'Input: pipe'
  echo '== kernel'
  for file in /proc/$$/oom_score_adj /proc/sys/kernel/hostname /proc/sys/kernel/shm_rmid_forced \
    /proc/sys/net/ipv4/ip_local_port_range /proc/sys/net/ipv4/ip_unprivileged_port_start /proc/sys/net/ipv4/tcp_keepalive_time \
    /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory/memory.memsw.limit_in_bytes \
    /sys/fs/cgroup/cpu/cpu.shares /sys/fs/cgroup/cpu/cpu.cfs_quota_us /sys/fs/cgroup/pids/pids.max \
    /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory.swap.max /sys/fs/cgroup/memory.oom.group \
    /sys/fs/cgroup/cpu.max /sys/fs/cgroup/cpu.weight /sys/fs/cgroup/pids.max; do
    [ -r "$file" ] && read -r value <"$file" && echo "${file##*/}: $value"
  done
  echo '== mounts'; cat /proc/$$/mountinfo
  set --
  while read -r _ _ _ _ point _; do
    case $point in
      /dev/termination-log) ;;
      / | /proc | /proc/* | /sys | /sys/* | /dev | /dev/*) continue ;;
      *\\*) point=$(printf %b "$(echo "$point" | sed 's/\\/\\0/g')") ;;
    esac
    set -- "$@" "$point"
  done </proc/$$/mountinfo
  echo '== files'; find "$@" -xdev -maxdepth "$depth" -exec stat -c '%n|%A %u:%g|%N' {} + 2>/dev/null
  echo '== sums'; find "$@" -xdev -maxdepth "$depth" -type f -size +6000c -exec md5sum {} + 2>/dev/null
  echo '== contents'; find "$@" -xdev -maxdepth "$depth" -type f -size -6001c -exec head -v -c 6000 {} + 2>/dev/null
  echo; echo '== end'
}

repeat() { i=0; while [ $i -lt "$1" ]; do i=$((i + 1)); printf '%s%s%b' "$2" $i "$3"; done; }

# The last lines of a log can become the termination message, so they are the same on every node.
show() { report | cat -vt; repeat 80 "$filler" '\n'; echo shown; }

leave() {
  case $message in
    short) echo 'the end' >"$path" ;;
    long) repeat 1500 'é' ' ' >"$path" ;;
    binary) printf 'a\351\000b\n' >"$path" ;;
  esac
  echo exiting
  exit "$1"
}

code='' once='' ports='' term=0 message='' path=/dev/termination-log depth=9 filler=. silent='' doomed=''
IFS=,
for word in $1; do
  value=${word#*=}
  case $word in
    exit=*) code=$value ;;
    once=*) once=/dev/shm/$value ;;
    serve=*) ports="$ports $value" ;;
    term=*) term=$value ;;
    message=*) message=$value ;;
    path=*) path=$value ;;
    shallow) depth=0 ;;
    wide) filler=ééééééééééééééééééééééééé ;;
    silent) silent=yes ;;
    doomed) doomed=yes ;;
  esac
done
unset IFS
if [ -n "$once" ]; then
  if [ -e "$once" ]; then code='' doomed=''; else : >"$once"; fi
fi

trap 'echo terminated; [ "$term" = ignore ] || leave "$term"' TERM
trap show USR1
if [ -n "$code" ]; then
  echo leaving
  [ -n "$silent" ] || show
  leave "$code"
fi
[ -n "$doomed" ] || for port in $ports; do nc -ll -p "$port" -e /.probe/respond.sh & done
sleep 86400 &
if [ -n "$doomed" ]; then echo doomed; else echo staying; fi
while :; do wait $!; done
