cat >compose.yaml <<END
services:
  app: { $idle, working_dir: /tmp, environment: { A: from-file } }
  off: { $idle, profiles: [off] }
END
quiet compose up -d
show compose exec -T app sh -c 'echo $A; pwd; id -u'
show compose exec -T app sh -c 'echo out; echo err >&2; exit 7'
show compose exec -T -e A=1 -e 'B=two words' -w /etc app sh -c 'echo "$A $B"; pwd'
show compose exec -T -u nobody app sh -c 'id -u; id -g; touch /etc/x'
show compose exec -T --user 12:34 app sh -c 'id -u; id -g'
show compose exec app echo -n --flag '$HOME' ''
echo piped | show compose exec -T app cat
head -c 3000000 /dev/zero | tr '\0' '\377' | compose exec -T app cat | md5sum
script -qec 'compose exec app sh -c "test -t 0 && test -t 1 && echo terminal; exit 3"' /dev/null | tr -d '\r' | grep -o terminal || echo "exit $?"
code compose exec -d app sh -c 'sleep 1; touch /tmp/detached'
retry compose exec -T app test -e /tmp/detached
code compose exec -T app no-such-program
code compose exec -T missing true
code compose exec -T off true
code compose exec -T --index 2 app true
show compose exec -it app echo 'no terminal' </dev/null
show compose exec -T app sh -c 'sleep 3600 & echo left running' </dev/null
