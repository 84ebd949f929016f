cat >compose.yaml <<END
services:
  app: { $idle }
  old: { $idle }
  debug: { $idle, profiles: [debug] }
END
code compose --profile debug up -d
states
sed -i /old:/d compose.yaml
code compose up -d
compose -p orphans-profiles ps -q | wc -l
code compose up -d --remove-orphans
states
code compose -p second up -d
(cd /; show compose -p second ps --services; code compose -p second down)
# By default, Skiff also removes the services of inactive profiles.
code env SKIFF_COMPOSE_DEFAULTS=docker compose down
states
