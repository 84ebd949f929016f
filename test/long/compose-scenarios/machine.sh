# The machine that runs the command: its files, its address and its servers.
mkdir deploy data; echo mounted >data/file
cat >deploy/dev.yaml <<END
services:
  web:
    $server
    ports: ['8110:80', '127.0.0.1:8111:80']
    extra_hosts: ['host.docker.internal:host-gateway']
    volumes: ['./data:/data', '/etc/passwd:/host/passwd:ro', '/etc/os-release:/host/os-release']
END
ln -s deploy/dev.yaml compose.yaml
node -e 'http.createServer((_, out) => out.end("the host\n")).listen(8112)' >&2 &
own=$!
quiet compose -f compose.yaml up -d
compose ls -q | grep -x machine
show compose -f compose.yaml exec -T web cat /data/file
show ls deploy
retry compose exec -T web wget -qO- http://host.docker.internal:8112/
kill $own
for file in passwd os-release; do compose exec -T web cat /host/$file | cmp - /etc/$file && echo "$file is the machine's"; done
answers 8110
answers 8111
for port in 8110 8111; do curl -sfm 2 "http://192.168.77.2:$port/" || echo "port $port is not on the machine's address"; done
