# A client of Conclave's plain HTTP API, for POSIX shells. It needs curl 7.84 or later.
# It reads ENDPOINTS, LOGIN, CA_FILE, CERT_FILE and KEY_FILE.

# conclave_send ROUTE [CURL-FLAGS] tries the endpoints in turn until one gives a final status, for about
# retry_seconds. It sets status, etag, event_id and body, and fails unless the status is 2xx, 404 or 412.
conclave_send() {
  route=$1 delay_max=2 deadline=$(($(date +%s) + ${retry_seconds:-60}))
  shift
  while :; do
    for endpoint in $(echo "${ENDPOINTS:-http://127.0.0.1:2379}" | tr , ' '); do
      # The password goes through standard input, so that ps does not show it.
      body=$(printf %s "${LOGIN:-}" | sed 's/[\\"]/\\&/g; s/.*/user = "&"/' |
        curl -sS -K - -m 10 ${CA_FILE:+--cacert "$CA_FILE"} ${CERT_FILE:+--cert "$CERT_FILE" --key "$KEY_FILE"} \
          -w '|%{http_code}|%header{etag}|%header{conclave-event-id}' "$@" "${endpoint%/}/api/$route") ||
        body='no response|000||'
      event_id=${body##*|} body=${body%|*}
      etag=${body##*|} body=${body%|*}
      status=${body##*|} body=${body%|*}
      case $status in
        2?? | 404 | 412) return 0 ;;
        501 | 507) return 1 ;;
        000 | 408 | 429 | 5??) ;;
        *) return 1 ;;
      esac
    done
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    # The delay grows, and is random so that clients do not retry together.
    sleep $((1 + $(od -An -N1 -tu1 /dev/urandom) % delay_max))
    delay_max=$((delay_max < 4 ? delay_max + 1 : 4))
  done
}

# conclave_write ROUTE CURL-FLAGS sends a PUT or DELETE with an ID, so that it is applied at most once.
# If it fails, the write may have been applied.
conclave_write() {
  for _ in 1 2 3; do
    # No cluster accepts this ID, and no key has this ETag. The rejection contains the cluster's time.
    conclave_send keys/time -X DELETE -H 'Write-Id: ffffffff-ffff-7fff-bfff-ffffffffffff' -H 'If-Match: "1"' || :
    case $body in *'"writeIdTime":'*) now=${body##*:} ;; *) return 1 ;; esac
    write_id=$(printf '%012x%s' "${now%%[!0-9]*}" "$(od -An -N9 -tx1 /dev/urandom | tr -d ' ')" |
      sed -E 's/(.{8})(.{4})(.{3})(.{3})/\1-\2-7\3-8\4-/')
    conclave_send "$@" -H "Write-Id: $write_id" && return
    case $body in *'"not-applied"'*) ;; *) return 1 ;; esac
  done
  return 1
}

# conclave_register KEY VALUE keeps a key until SIGINT or SIGTERM, and then deletes it.
conclave_register() {
  own= is_stopping=
  trap 'is_stopping=1 deadline=0 retry_seconds=3' INT TERM
  while [ -z "$is_stopping" ]; do
    if [ -n "$own" ] && conclave_send "renew/$1" -X POST -H "If-Match: $own" && [ "$status" = 204 ]; then :
    elif conclave_write "keys/$1?ttl=30" -X PUT --data-raw "$2"; then own=$etag
    else printf 'cannot register: %s\n' "$body" >&2
    fi
    sleep 3
  done
  [ -z "$own" ] || conclave_send "keys/$1" -X DELETE -H "If-Match: $own"
}
