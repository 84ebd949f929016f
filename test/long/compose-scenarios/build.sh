cat >compose.yaml <<END
services:
  web: { build: { context: web, args: { SUFFIX: file } }, ports: ['8106:80'], init: true }
  db: { $idle }
END
mkdir web; echo one >web/text
cat >web/Dockerfile <<'END'
FROM busybox:1.36
ARG SUFFIX
COPY text /text
RUN echo "$(cat /text) $SUFFIX" >/home/index.html
CMD ["httpd", "-f", "-p", "80", "-h", "/home"]
END
code compose up -d
answers 8106
mark web db
code compose up -d --build
kept web db
echo two >web/text
code compose up -d
answers 8106
code compose build --build-arg SUFFIX=flag web
kept web db
code compose up -d
answers 8106 two
kept web db
echo 'RUN false' >>web/Dockerfile
compose up -d --build >&2 || echo 'the build failed'
answers 8106
