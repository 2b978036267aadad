#!/bin/sh
# Applies a new image or new variables to the cluster of docker-compose.yml, one container at a time. Run it where
# you run `docker compose`. It stops at the first container that does not become healthy, and can be run again.
#
# Do not add --no-deps. In some versions of Compose, such as 2.26, it changes a container's configuration hash, so
# the next plain `docker compose up` would recreate all members at once. Dependencies are updated first instead.
set -eu

wait_for_quorum=$(cat "$(dirname "$0")/wait-for-quorum.js")
services=$(docker compose config --services)

matching() { echo "$services" | grep -x -E "$1" | sort; }
# Without --no-build, Compose would build a missing image of an earlier release from the current sources.
update() { docker compose up --detach --no-build --wait "$1"; }

# Members that are down come first, because the others may have to wait for them.
down='' healthy=''
for member in $(matching 'node[0-9]+'); do
  if [ "$(docker compose ps --format '{{.Health}}' "$member")" = healthy ]; then
    healthy="$healthy $member"
  else
    down="$down $member"
  fi
done
if [ -z "$healthy" ]; then
  echo 'no member is healthy, so a rolling update is not possible; run: docker compose up -d --wait' >&2
  exit 1
fi

for service in $(matching certs); do
  docker compose up --no-build --exit-code-from "$service" "$service"
done
for service in $(matching discovery); do update "$service"; done
for member in $down $healthy; do
  if [ "$(docker compose ps --format '{{.State}}' "$member")" = running ]; then
    docker compose exec -T "$member" node -e "$wait_for_quorum"
  fi
  update "$member"
done
for gateway in $(matching 'gateway[0-9]+'); do update "$gateway"; done
