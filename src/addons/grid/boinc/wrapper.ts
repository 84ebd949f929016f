const quote = (text: string) => `'${text.replaceAll("'", `'\\''`)}'`;

/**
 * The main program of a task, which replaces BOINC's library. It runs ./program in work/, writes the file that signals
 * a normal exit to the client, and handles the client's requests to suspend, resume and quit. Those arrive in the first
 * 1,024 bytes of boinc_mmap_file: a flag byte, which the receiver clears, and the text.
 */
export const wrapperScript = (args: readonly string[]): string => `#!/bin/sh
chmod +x program
run() { cd work && exec "$@" ../program ${args.map(quote).join(' ')} <input >../output 2>../errors; }
# A process group of its own, so that signals reach the program's children.
if command -v setsid >/dev/null; then run setsid & else set -m; run & fi
task=$!
signal() { kill -s "$1" -- "-$task" 2>/dev/null || kill -s "$1" "-$task" 2>/dev/null; }
obey() {
  while sleep 1; do
    kill -0 "$PPID" && kill -0 $$ || { signal KILL; return; }
    request=$(dd if=boinc_mmap_file bs=1024 count=1 | tr '\\000' '\\n' | sed 1q)
    [ -n "$request" ] || continue
    dd if=/dev/zero of=boinc_mmap_file bs=1 count=1 conv=notrunc
    case $request in
      *'<suspend/>'*) signal STOP ;;
      *'<resume/>'*) signal CONT ;;
      *'<quit/>'* | *'<abort/>'*) signal KILL ;;
    esac
  done
}
set +m
obey >/dev/null 2>&1 &
monitor=$!
wait "$task"
status=$?
kill "$monitor" 2>/dev/null
signal KILL
[ "$status" -eq 0 ] && echo 0 >boinc_finish_called && exit 0
# The client puts this text into a CDATA section.
tail -c 250 errors | LC_ALL=C sed 's/]]>/]] >/g' >&2
exit "$status"
`;
