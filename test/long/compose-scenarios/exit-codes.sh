cat >compose.yaml <<END
services:
  db: { $idle }
  tests: { image: 'busybox:1.36', command: [sh, -c, 'echo run >>/data/runs; sleep 2; exit \${CODE:-3}'], depends_on: [db], volumes: ['data:/data'] }
  after: { $idle, profiles: [after], depends_on: { tests: { condition: service_completed_successfully } } }
volumes: { data: }
END
code compose up --exit-code-from tests
states
code env CODE=0 compose up --abort-on-container-exit
code compose up -d tests
code compose wait tests
sleep 12
states
show compose run --rm -T --no-deps tests cat /data/runs
code compose up -d after
code env CODE=0 compose up -d after
states
