cat >compose.yaml <<END
services:
  web:
    build: .
    init: true
    ports: ['8107:80']
    develop:
      watch:
        - { action: sync, path: ./site, target: /home, ignore: [private/] }
        - { action: rebuild, path: ./version }
END
mkdir -p site/private; echo one >site/index.html; echo 1 >version
cat >Dockerfile <<'END'
FROM busybox:1.36
COPY version /version
COPY site/index.html /home/
CMD ["httpd", "-f", "-p", "80", "-h", "/home"]
END
compose watch >watch.log 2>&1 </dev/null &
watcher=$!
tail -n +1 -F --pid $$ watch.log >&2 &
retry grep -qi 'watch.* enabled' watch.log
answers 8107
mark web
sleep 1
echo secret >site/private/key; echo extra >site/extra; echo two >site/.new; mv site/.new site/index.html
answers 8107 two
retry compose exec -T web test -e /home/extra
rm site/extra
retry compose exec -T web test ! -e /home/extra
show compose exec -T web test -e /home/private/key
kept web
echo 2 >version
retry compose exec -T web grep 2 /version
kept web
answers 8107
kill $watcher; wait $watcher || true
