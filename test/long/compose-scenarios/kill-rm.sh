cat >compose.yaml <<END
services:
  a: { $idle, volumes: ['data:/data'] }
  b: { image: 'busybox:1.36', command: [sh, -c, 'trap "echo reloaded" HUP; echo ready; while :; do sleep 0.1; done'], stop_grace_period: 1s }
volumes: { data: }
END
quiet compose up -d
mark a b
compose exec -T a sh -c 'echo row >/data/rows'
retry sh -c 'compose logs b | grep -q ready'
code compose kill -s HUP b
retry sh -c 'compose logs b | grep -q reloaded'
code compose kill a
retry sh -c 'compose ps --status exited --services | grep -qx a'
states
code compose rm -f
states
code compose up -d
kept a b
show compose exec -T a cat /data/rows
code compose rm -sf b
states
