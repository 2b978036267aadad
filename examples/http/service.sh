#!/bin/sh
# Follows config/color, registers itself under services/, and increments a shared counter.
#
# Usage: sh service.sh NAME. See README.md for the variables.
. "$(dirname "$0")/conclave.sh"

follow_config() {
  while :; do
    # The first request has no event ID, so it returns at once.
    conclave_send "keys/config/color?wait=30&after=$event_id" -m 40
    case $status in
      200) printf 'config config/color=%s\n' "$body" ;;
      404) echo config ;;
      *) printf 'cannot follow the configuration: %s\n' "$body" && sleep 1 ;;
    esac
  done
}

increment() {
  conclave_send keys/counter || return
  case $status:$body in
    404:*) value=1 condition='If-None-Match: *' ;;
    200: | 200:*[!0-9]*) return 1 ;;
    *) value=$((body + 1)) condition="If-Match: $etag" ;;
  esac
  conclave_write keys/counter -X PUT -d "$value" -H "$condition" || return
  case $status in 2??) echo "count $value" ;; esac
}

follow_config &
follower=$!
while sleep 1; do increment || printf 'cannot count: %s\n' "$body"; done &
counter=$!
conclave_register "services/$1" 10.0.0.5:8080
kill "$follower" "$counter" 2>/dev/null
