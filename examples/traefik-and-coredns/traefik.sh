#!/bin/sh
# Routes http://127.0.0.1:8080 to the registered instances of the service "shop".
set -eu
ENDPOINTS=${ENDPOINTS:-127.0.0.1:2379}

put() { ${CONCLAVECTL:-conclavectl} --endpoints "$ENDPOINTS" put "$@"; }
put traefik/http/routers/shop/rule 'PathPrefix(`/`)'
put traefik/http/routers/shop/service shop

exec traefik \
  --entrypoints.web.address="127.0.0.1:${HTTP_PORT:-8080}" \
  --providers.etcd.endpoints="$ENDPOINTS" \
  --providers.providersthrottleduration=200ms \
  --global.checknewversion=false --global.sendanonymoususage=false
