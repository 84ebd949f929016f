# Shared by the scenarios. Only standard output is compared; standard error is shown after a failure.
# A command outside `show` and `code` must succeed.
set -Eeuo pipefail
trap 'echo "line $LINENO failed: $BASH_COMMAND" >&2' ERR
trap 'timeout 100 compose --profile "*" down --volumes --remove-orphans --timeout 0 >&2 || true' EXIT

# Prints a command, its output and its exit code.
show() {
  local status=0
  echo "\$ $*"; echo "\$ $*" >&2
  timeout 100 "$@" || status=$?
  echo "exit $status"
}

# Prints a command and its exit code, where the output is meant for people.
code() {
  local status=0
  echo "\$ $*"; echo "\$ $*" >&2
  timeout 100 "$@" >&2 || status=$?
  echo "exit $status"
}

quiet() { timeout 200 "$@" >&2; }

# Repeats a command until it succeeds, for as long as `quiet` gives a build. Only the last attempt's output counts: Docker
# reports on standard output that a container has stopped under an exec.
retry() {
  timeout 200 sh -c '
    until output=$("$@" && echo .); do printf %s "$output" >&2; sleep 0.2; done
    printf %s "${output%.}"' - "$@"
}

# Prints what a published port answers, once that matches the pattern.
answers() {
  echo -n "port $1: "
  retry sh -c 'curl -sfm 2 "http://127.0.0.1:$1/" | grep "$2"' - "$1" "${2:-.}"
}

silent() {
  if curl -sfm 2 "http://127.0.0.1:$1/" >&2; then echo "port $1 answers"; else echo "port $1 is silent"; fi
}

# A file in the writable layer shows whether a container was replaced.
mark() { for service; do compose exec -T "$service" touch /mark </dev/null; done; }
kept() {
  for service; do
    echo "$service $(compose exec -T "$service" sh -c 'if [ -e /mark ]; then echo kept; else echo replaced; fi' </dev/null)"
  done
}

states() { compose ps --all --format '{{.Service}} {{.State}} {{.ExitCode}}' | sort; }

cat >common.yaml <<'END'
services:
  idle:
    image: busybox:1.36
    command: [sh, -c, 'trap "exit 0" TERM; echo started; sleep 3600 & wait']
  server:
    image: busybox:1.36
    command: [sh, -c, 'trap "exit 0" TERM; echo $${TEXT:-hello} >/tmp/index.html; httpd -f -p $${PORT:-80} -h /tmp & wait']
END
idle='extends: { file: common.yaml, service: idle }'
server='extends: { file: common.yaml, service: server }'
