cat >compose.yaml <<END
services:
  db: { $idle, volumes: ['data:/data'], environment: { V: '\${DB:-1}' } }
  web: { $server, depends_on: [db], ports: ['8103:80'], volumes: [/anonymous], environment: { TEXT: '\${TEXT:-one}' } }
volumes: { data: }
END
quiet compose up -d
mark db web
compose exec -T db sh -c 'echo row >/data/rows'
compose exec -T web sh -c 'echo row >/anonymous/rows'
code compose up -d
kept db web
code env TEXT=two DB=2 compose up -d --no-deps web
answers 8103 two
kept db web
show compose exec -T web cat /anonymous/rows
mark web
code env TEXT=three compose up -d --no-recreate
answers 8103
kept db web
code compose up -d --force-recreate web
kept db web
code compose down -v db
states
show compose exec -T web cat /anonymous/rows
quiet compose up -d
compose exec -T db sh -c 'echo row >/data/rows'
code compose down web
states
quiet compose create web
quiet compose restart web
mark web
quiet compose up -d
kept web
code compose down
states
quiet compose up -d
show compose exec -T db cat /data/rows
code compose down -v
quiet compose up -d
show compose exec -T db cat /data/rows
