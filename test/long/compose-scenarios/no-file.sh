cat >compose.yaml <<END
services:
  db: { $idle }
  web: { $idle, depends_on: [db] }
END
compose up -d 2>&1 | grep -oE 'Container no-file-[a-z]+-1 +Started' | tr -s ' ' | sort
mkdir ../elsewhere
# Commands for existing containers, where there is no Compose file.
(
  cd ../elsewhere
  export COMPOSE_PROJECT_NAME=no-file
  compose stop -t=1 2>&1 | grep -oE 'Container no-file-[a-z]+-1 +Stopped' | tr -s ' ' | sort
  code compose start web
  states
)
cat >failing.yaml <<END
services:
  sick: { $idle, healthcheck: { test: 'false', interval: 1s, timeout: 1s, retries: 1 } }
  client: { $idle, depends_on: { sick: { condition: service_healthy } } }
END
compose -f failing.yaml up -d >up.log 2>&1 || echo "exit $?"
grep -o 'dependency failed to start.*' up.log
# A detached command's standard input stays open.
quiet compose run -d --no-deps --name reader web cat
sleep 1
compose ps --all --format '{{.Name}} {{.State}}' | grep reader
