#!/bin/sh
# Follows config/color, registers itself under services/, and increments a shared counter.
#
# Usage: sh service.sh NAME. It needs curl 7.84 or later. See README.md for the variables.
name=$1
endpoints=$(echo "${ENDPOINTS:-http://127.0.0.1:2379}" | tr , ' ')

# send SECONDS ROUTE [CURL-FLAGS] tries the endpoints in turn until one gives a final response.
# It sets status, etag, event_id and body.
send() {
  seconds=$1 route=$2
  shift 2
  while :; do
    for endpoint in $endpoints; do
      # The password goes through standard input, so that ps does not show it.
      body=$(printf 'user = "%s"' "${LOGIN:-:}" | curl -s -K - -m "$seconds" "$@" "$endpoint/api/$route" \
        -w '|%{http_code}|%header{etag}|%header{conclave-event-id}') || continue
      event_id=${body##*|} body=${body%|*}
      etag=${body##*|} body=${body%|*}
      status=${body##*|} body=${body%|*}
      case $status in
        2?? | 404 | 409 | 412) return ;;
        429 | 5??) ;;
        *) echo "$route failed: $body" && kill $$ && exit 1 ;;
      esac
    done
    sleep 1
  done
}

follow_config() {
  while :; do
    # The first request has no event ID, so it returns at once.
    send 40 "keys/config/color?wait=30&after=$event_id"
    if [ "$status" = 200 ]; then echo "config config/color=$body"; else echo config; fi
  done
}

register() {
  while :; do
    send 10 "keys/services/$name?ttl=30" -X PUT -d 10.0.0.5:8080
    echo registered
    while [ "$status" = 204 ]; do
      sleep 3
      send 10 "renew/services/$name" -X POST -H "If-Match: $etag"
    done
  done
}

# Prints a version 7 UUID.
write_id() {
  printf '%012x%s' "$(date +%s)000" "$(od -An -N9 -tx1 /dev/urandom | tr -d ' ')" |
    sed -E 's/(.{8})(.{4})(.{3})(.{3})/\1-\2-7\3-8\4-/'
}

count() {
  while sleep 1; do
    send 10 keys/counter
    case $status:$body in
      404:*) value=1 condition='If-None-Match: *' ;;
      200: | 200:*[!0-9]*) echo "the counter is not a number" && kill $$ && exit 1 ;;
      *) value=$((body + 1)) condition="If-Match: $etag" ;;
    esac
    # Without the ID, a repeated attempt would get 412 although the first one was applied.
    send 10 keys/counter -X PUT -d "$value" -H "$condition" -H "Write-Id: $(write_id)"
    case $status in 2??) echo "count $value" ;; esac
  done
}

follow_config &
jobs=$!
register &
jobs="$jobs $!"
count &
jobs="$jobs $!"
trap 'kill $jobs 2>/dev/null' INT TERM
wait
