#!/bin/sh
# Runs one instance of the service on the given port, and registers it while its health check passes.
set -eu
PORT=${1:?usage: instance.sh PORT}
URL=http://127.0.0.1:$PORT
REGISTER="${CONCLAVECTL:-conclavectl} register --endpoints ${ENDPOINTS:-127.0.0.1:2379}
  --http $URL/health --interval 1s --ttl 5"

# Traefik and CoreDNS each read their own key, so one register command runs the other.
exec $REGISTER "traefik/http/services/shop/loadbalancer/servers/$PORT/url" "$URL" -- \
  $REGISTER "/names/example/shop/$PORT" "{\"host\":\"127.0.0.1\",\"port\":$PORT,\"ttl\":5}" -- \
  node "$(dirname "$0")/service.js" "$PORT"
