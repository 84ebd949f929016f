cat >compose.yaml <<END
services:
  web: { $server, ports: ['8108:80'] }
  talker: { $idle }
END
# Job control, so that the background command does not ignore SIGINT.
set -m
compose up --no-color >up.log </dev/null &
attached=$!
answers 8108
retry grep -oE 'talker-1 +\| started' up.log
mark web
kill -INT -- -$attached
wait $attached || echo "exit $?"
states
silent 8108
code compose start
kept web
# The end of the named service ends the command, although its dependency runs on.
cat >once.yaml <<END
services:
  base: { $idle }
  once: { image: 'busybox:1.36', command: 'true', depends_on: [base] }
END
code compose -f once.yaml up --attach-dependencies once
