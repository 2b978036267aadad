#!/bin/sh
# Follows config/color, registers itself under services/, and increments a shared counter.
#
# Usage: sh service.sh NAME. See README.md for the variables.
# shellcheck source=examples/http/conclave.sh
. "$(dirname "$0")/conclave.sh"

follow_config() {
  event_id=''
  while :; do
    # The first request has no event ID, so it returns at once.
    if ! conclave_send "keys/config/color?wait=30&after=$event_id" -m 40; then sleep 1
    elif [ "$status" = 200 ]; then printf 'config config/color=%s\n' "$body"
    else echo config
    fi
  done
}

increment() {
  conclave_send keys/counter || return 0
  case $status:$body in
    404:*) value=1 condition='If-None-Match: *' ;;
    200: | 200:*[!0-9]*) echo "cannot count from $body" >&2 && return ;;
    *) value=$((body + 1)) condition="If-Match: $etag" ;;
  esac
  if conclave_write keys/counter -X PUT -d "$value" -H "$condition"; then echo "count $value"; fi
}

follow_config &
follower=$!
while sleep 1; do increment; done &
counter=$!
conclave_register "services/$1" 10.0.0.5:8080
result=$?
kill "$follower" "$counter" 2>/dev/null
exit "$result"
