cat >compose.yaml <<END
services:
  worker: { $server }
  client: { $idle }
END
code compose up -d --scale worker=3
states
compose ps -q worker | wc -l
for index in 1 2 3; do compose exec -T --index $index worker hostname; done | sort -u | wc -l
retry compose exec -T client sh -c 'test $(nslookup -type=a worker. 127.0.0.11 | grep -c "^Name:") = 3'
code compose up -d --scale worker=1
states
code compose up -d --scale worker=0
states
code compose up -d --scale missing=2
