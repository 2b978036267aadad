#!/bin/sh
# Applies a new image or new settings to the stack of docker-compose.yml, one container at a time. Run it where you
# run `docker compose`. It stops before the first restart if a member or a gateway would refuse to start, and at
# the first container that does not become healthy. It can be run again.
# With --force-recreate, it also restarts the servers that have not changed.
set -eu
. "$(dirname "$0")/compose/common.sh"
case "$*" in '' | --force-recreate) ;; *) fail 'Usage: sh deploy/rolling-update.sh [--force-recreate]' ;; esac

# Every Compose command parses all files again, so one command lists all containers.
list_containers() { containers=$(docker compose ps --format '{{.Service}} {{.Health}} {{.ID}}'); }
healthy_container() { echo "$containers" | sed -n "s/^$1 healthy //p"; }
is_healthy() { [ -n "$(healthy_container "$1")" ]; }
# Servers that are down come first, because the others cannot be spared until they are back.
in_order() {
  last=''
  for server; do if is_healthy "$server"; then last="$last $server"; else echo "$server"; fi; done
  echo $last
}

list_containers
healthy=$(for member in $members; do if is_healthy "$member"; then echo "$member"; fi; done)
[ -n "$healthy" ] || fail 'no member is healthy, so a rolling update is not possible; run: docker compose up -d --wait'

# Members cannot connect unless their peer ports have a scheme in common.
schemes() { grep -o -E 'https?:' | sort -u | tr -d '\n'; }
wanted=$(docker compose config | sed -n '/^  node1:/,/^  node2:/s/^ *CONCLAVE_LISTEN_PEER_URLS: //p' | schemes)
for member in $healthy; do
  case "$(docker exec "$(healthy_container "$member")" printenv CONCLAVE_LISTEN_PEER_URLS | schemes) $wanted" in
    'http: https:') fail "$member has no certificate yet; first run this script with deploy/allow-plaintext.yml at the end of COMPOSE_FILE" ;;
    'https: http:') fail "$member uses TLS, but COMPOSE_FILE does not list deploy/secure.yml; set it in .env" ;;
  esac
done

for service in $(matching 'certs|setup'); do
  output=$(docker compose --progress quiet up --no-build --exit-code-from "$service" "$service" 2>&1) || fail "$output"
  echo "$output" | grep -o 'warning: .*' || :
done

# `run` has the image, the settings and the volumes that the server would get. A server that is down loses nothing.
check() {
  output=$(run -e "$2=true" "$1" 2>&1) || echo "$output" | grep -q '^plan: wait' ||
    fail "$output
$1 would not start, so no server was restarted; correct the cause above, and run this script again"
}
# The previous release cannot preview a start from another container. Its gateway has no --dry-run.
help=$(run setup conclave-gateway --help)
if echo "$help" | grep -e --dry-run > /dev/null; then
  echo 'checking the new image and settings'
  for member in $healthy; do check "$member" CONCLAVE_DRY_RUN; done
  for gateway in $gateways; do check "$gateway" CONCLAVE_GATEWAY_DRY_RUN; done
fi

for service in $(matching discovery); do update "$@" "$service"; done
# NATS restarts once, a few seconds after `setup` has changed its token. That can interrupt the first wait.
for service in $(matching nats); do (update "$service") 2> /dev/null || update "$service"; done
list_containers
for member in $(in_order $members); do await_spare "$member"; update "$@" "$member"; done
list_containers
for gateway in $(in_order $gateways); do update "$@" "$gateway"; done
for service in $(matching 'renewal|otel-collector|prometheus|grafana'); do update "$service"; done
