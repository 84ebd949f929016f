cat >compose.yaml <<END
services:
  web: { $server, ports: ['8102:80'], volumes: [/anonymous] }
  worker: { $idle, restart: always }
END
quiet compose up -d
mark web worker
compose exec -T web sh -c 'echo kept >/anonymous/file'
code compose restart web
answers 8102
kept web worker
code compose stop
states
silent 8102
compose ps --services --status running | wc -w
code compose exec -T web true
code compose start worker
states
code compose up -d
answers 8102
kept web worker
show compose exec -T web cat /anonymous/file
show compose logs --no-log-prefix worker
