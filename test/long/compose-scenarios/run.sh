cat >compose.yaml <<END
services:
  db: { $server, environment: { TEXT: db } }
  app: { $server, depends_on: [db], ports: ['8101:80'], volumes: ['data:/data'], environment: { A: from-file } }
  tool: { image: 'busybox:1.36', profiles: [tools], entrypoint: [echo, tool], command: [default] }
volumes: { data: }
END
show compose run --rm --no-deps -T app sh -c 'echo $A; echo row >/data/rows; exit 5'
states
show compose run --rm -T app sh -c 'until wget -qO- http://db/; do sleep 0.2; done; cat /data/rows'
states
show compose run --rm tool
show compose run --rm tool a b
show compose run --rm --entrypoint 'echo other' tool c
echo input | show compose run --rm -T --no-deps app cat
mkdir host; echo mounted >host/file
show compose run --rm -T --no-deps -e A=1 -u nobody -w /etc -v "$PWD/host:/host:ro" app sh -c 'echo $A; id -u; pwd; cat /host/file; touch /host/x' | sed "s|$PWD||"
code compose run --rm -T --no-deps app no-such-program
code compose run --rm missing
code compose run -d --service-ports app
answers 8101
code compose down --remove-orphans
silent 8101
show compose run --rm -T --no-deps app cat /data/rows
