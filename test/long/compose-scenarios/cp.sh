cat >compose.yaml <<END
services:
  app: { $idle, volumes: ['data:/data'] }
volumes: { data: }
END
quiet compose up -d
mkdir -p tree/sub; echo one >'tree/a file'; echo two >tree/sub/b; chmod 750 tree/sub/b; ln -s sub/b tree/link
code compose cp 'tree/a file' app:/tmp/renamed
code compose cp tree app:/data
code compose cp tree/. app:/home
show compose exec -T app sh -c 'cat /tmp/renamed; find /data /home | sort; stat -c "%a %u" /data/tree/sub/b; readlink /data/tree/link'
code compose cp app:/data/tree back
code compose cp app:/tmp/renamed .
diff -r tree back; cat renamed
code compose cp app:/absent .
code compose cp absent app:/tmp
quiet compose stop
code compose cp app:/tmp/renamed from-stopped
show cat from-stopped
