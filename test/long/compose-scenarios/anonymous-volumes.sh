cat >compose.yaml <<END
services:
  db: { $idle, volumes: [/anonymous] }
  other: { $idle }
END
cp compose.yaml full.yaml
# Prints what an earlier container has left in the volume, and leaves something itself.
rows() { show compose exec -T --index "${1:-1}" db sh -c 'ls /anonymous; touch /anonymous/rows'; }
quiet compose up -d
rows
quiet compose up -d --force-recreate db
rows
for removal in 'down' 'down db' 'rm -sf db' 'up -d --scale db=0'; do
  code compose $removal
  quiet compose up -d
  rows
done
code compose down
code compose down -v
quiet compose up -d --scale db=2
rows 1; rows 2
quiet compose up -d --scale db=1
quiet compose up -d --scale db=2
rows 1; rows 2
sed -i /db:/d compose.yaml
code compose up -d --remove-orphans
cp full.yaml compose.yaml
quiet compose up -d
rows
