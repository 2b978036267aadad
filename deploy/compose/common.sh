# The functions that rolling-update.sh and stack.sh share.
# Otherwise, a container would read the commands that were pasted after this one.
exec < /dev/null
deploy=$(dirname "$0")
services=$(docker compose config --services)

fail() { echo "$*" >&2; exit 1; }
run() { docker compose --progress quiet run --rm --no-deps -T "$@"; }
matching() { echo "$services" | grep -x -E "$1" | sort; }

# Without --no-build, Compose would build a missing image from the current sources, whatever its tag.
# Do not add --no-deps. In some versions of Compose, such as 2.26, it changes a container's configuration hash, so
# the next plain `docker compose up` would recreate all members at once.
update() {
  for updated in '' "$@"; do :; done
  echo "updating ${updated:-all services}"
  docker compose --progress quiet up --detach --no-build --wait "$@" ||
    fail "to see the cause, run: docker compose logs --tail 20 $updated"
}

# Returns when the other members have a quorum without this one. Fails after QUORUM_WAIT_S, if that is set.
await_spare() {
  container=$(docker compose ps --format '{{.State}} {{.ID}}' "$1" | sed -n 's/^running //p')
  [ -n "$container" ] || return 0
  docker exec -e "QUORUM_WAIT_S=${QUORUM_WAIT_S:-}" "$container" node -e "$(cat "$deploy/wait-for-quorum.js")"
}

members=$(matching 'node[0-9]+')
gateways=$(matching 'gateway[0-9]+')

# A member that is left out would keep its old settings, or its old data after a restore.
for service in $(docker compose --profile '*' ps --services | grep '^node[0-9]'); do
  [ -n "$(matching "$service")" ] || [ "${1:-}" = remove-member ] ||
    fail "$service is running, but its profile is not in COMPOSE_PROFILES; add the profile, or run: sh deploy/stack.sh remove-member $service"
done
