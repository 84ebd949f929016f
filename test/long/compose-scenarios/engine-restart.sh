cat >compose.yaml <<END
services:
  web: { $server, restart: unless-stopped, ports: ['8113:80'], volumes: ['data:/data', './host:/host', /anonymous] }
  paused: { $idle, restart: unless-stopped }
volumes: { data: }
END
mkdir host; echo bound >host/file
quiet compose up -d
compose exec -T web sh -c 'echo named >/data/file; echo anonymous >/anonymous/file'
mark web paused
quiet compose stop paused
quiet restart-engine
answers 8113
retry compose exec -T web true
show compose exec -T web cat /data/file /anonymous/file /host/file
states
code compose up -d
states
show compose exec -T web cat /data/file /anonymous/file
kept web paused
