cat >compose.yaml <<END
services:
  web: { $server, ports: ['127.0.0.1:8104:80', '8105:81'], volumes: ['data:/data'], environment: { A: '\${A}' } }
  talker: { image: 'busybox:1.36', init: true, command: [sh, -c, 'echo one; echo two; echo three; sleep 3600'] }
  debug: { $idle, profiles: [debug] }
volumes: { data: }
END
echo A=from-env-file >.env
compose config --services | sort
compose --profile debug config --services | sort
show compose config --volumes
show compose config --profiles
compose config --images | sort -u
show compose config -q
compose config --format json | node -p 'const { web } = JSON.parse(fs.readFileSync(0)).services; [web.environment.A, web.ports[0].published, web.volumes[0].target].join()'
compose config >resolved.yaml
compose -f resolved.yaml config --services | sort
echo 'services: { a: { imagee: x } }' >bad.yaml
# The exit codes of these two differ between releases of Docker Compose.
compose -f bad.yaml config -q || echo refused
compose -f absent.yaml config -q || echo refused
quiet compose up -d
show compose port web 80
compose port web 81 | head -1
code compose port web 82
compose ls -q | grep -x inspect
compose ps --format json web | node -p 'const c = JSON.parse(fs.readFileSync(0)); [c.Name, c.Service, c.Project, c.State, c.Image].join()'
retry sh -c 'compose logs talker | grep -q three'
show compose logs --no-color --tail 2 talker
show compose logs --no-log-prefix --since 1h talker
sleep 3
show compose logs --no-log-prefix --since 1s talker
code compose logs missing
