mkdir release1; ln -s release1 current; cp common.yaml release1; cd current
cat >compose.yaml <<END
services:
  my_db: { $server, environment: { TEXT: db }, restart: always }
  named: { $server, container_name: given }
  web: { $server, scale: 2 }
  client: { $idle, platform: '\${UNSET:-}' }
END
quiet compose up -d
compose ps --format '{{.Name}}' | sort
get() { retry compose exec -T client wget -qO- "http://$1/"; }
get current-my_db-1
for index in 1 2; do compose exec -T --index $index web sh -c "echo web $index >/tmp/index.html"; done
for index in 1 2 1 2; do get current-web-$index; done
compose exec -T client nslookup -type=a current-named-1. 127.0.0.11 >&2 || echo 'only its container_name resolves'
