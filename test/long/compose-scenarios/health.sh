cat >compose.yaml <<END
services:
  db:
    image: busybox:1.36
    init: true
    command: [sh, -c, 'sleep 2; echo ready >/data/state; sleep 3600']
    volumes: ['data:/data']
    healthcheck: { test: [CMD, test, -e, /data/state], interval: 1s, retries: 30 }
  app:
    image: busybox:1.36
    init: true
    command: [sh, -c, 'cat /data/state; sleep 3600']
    volumes: ['data:/data']
    depends_on: { db: { condition: service_healthy } }
  sick: { $idle, profiles: [sick], healthcheck: { test: [CMD, 'false'], interval: 1s, retries: 2 } }
volumes: { data: }
END
code compose up --wait
retry sh -c 'compose logs --no-log-prefix app | grep .'
show compose ps --format '{{.Service}} {{.Health}}' db
code compose up --wait sick
states
