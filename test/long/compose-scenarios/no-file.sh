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
# A detached command's standard input stays open.
quiet compose run -d --no-deps --name reader web cat
sleep 1
compose ps --all --format '{{.Name}} {{.State}}' | grep reader
