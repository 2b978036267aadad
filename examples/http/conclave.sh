# A client of Conclave's plain HTTP API, for POSIX shells. It needs curl 7.84 or later.
# It reads ENDPOINTS, LOGIN, CA_FILE, CERT_FILE and KEY_FILE.
# shellcheck shell=sh disable=SC2034 # The caller reads the results.

# conclave_send ROUTE [CURL-FLAGS] tries the endpoints in turn until one gives a final status, for about
# retry_seconds. It sets status, etag, event_id and body, and fails unless the status is 2xx, 404 or 412.
conclave_send() {
  delay_max=2 deadline=$(($(date +%s) + ${retry_seconds:-60}))
  while :; do
    for _ in $(conclave_endpoints); do
      conclave_attempt "$@" || continue
      case $status in 2?? | 404 | 412) return 0 ;; *) return 1 ;; esac
    done
    [ "$(date +%s)" -lt "$deadline" ] || return 1
    # The delay grows, and is random so that clients do not retry together.
    sleep $((1 + $(od -An -N1 -tu1 /dev/urandom) % delay_max))
    delay_max=$((delay_max < 4 ? delay_max + 1 : 4))
  done
}

conclave_endpoints() { echo "${ENDPOINTS:-http://127.0.0.1:2379}" | tr , ' '; }

# conclave_attempt ROUTE [CURL-FLAGS] sends a request once. It fails if the status is not final, and the next
# attempt then goes to another endpoint.
conclave_attempt() {
  route=$1
  shift
  endpoint=$(conclave_endpoints | awk -v n="${conclave_failures:-0}" '{ print $(n % NF + 1) }')
  case ${CA_FILE:-}${CERT_FILE:-}:$endpoint in
    :* | *:https://*) ;;
    *)
      if [ -n "${LOGIN:-}" ] || [ "$endpoint" != "${endpoint#*@}" ]; then
        status=400 etag='' event_id='' conclave_granted='' conclave_held=''
        body='an endpoint would receive the password without TLS; use https URLs in ENDPOINTS, or unset CA_FILE and CERT_FILE'
        echo "$body" >&2
        return 0
      fi
      ;;
  esac
  # The password goes through standard input, so that ps does not show it.
  body=$(printf %s "${LOGIN:-}" | sed 's/[\\"]/\\&/g; s/.*/user = "&"/' |
    curl -sS -K - -m 10 ${CA_FILE:+--cacert "$CA_FILE"} ${CERT_FILE:+--cert "$CERT_FILE" --key "$KEY_FILE"} \
      -w '|%{http_code}|%header{etag}|%header{conclave-event-id}|%header{conclave-ttl}|%header{conclave-lock}' \
      "$@" "${endpoint%/}/api/$route") || body='no response|000||||'
  conclave_held=${body##*|} body=${body%|*}
  conclave_granted=${body##*|} body=${body%|*}
  event_id=${body##*|} body=${body%|*}
  etag=${body##*|} body=${body%|*}
  status=${body##*|} body=${body%|*}
  case $status in
    501 | 507) ;;
    000 | 408 | 429 | 5??)
      conclave_failures=$((${conclave_failures:-0} + 1))
      return 1
      ;;
  esac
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
  own='' is_stopping=''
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

# conclave_lock NAME COMMAND... waits for a lock, holds it while COMMAND runs, and returns its exit status.
# COMMAND, which can be a function, gets CONCLAVE_LOCK for "?lock=", and SIGTERM if the lock may be lost.
# SIGINT and SIGTERM end the wait or the command, and the traps for both are reset afterward. The TTL is
# lock_ttl, by default 30 seconds.
conclave_lock() {
  conclave_name=$1
  shift
  conclave_campaign "$conclave_name" '' "$@"
}

# conclave_campaign NAME VALUE COMMAND... is conclave_lock with a value. The default is HOST:PID.
conclave_campaign() {
  conclave_name=$1 conclave_value=${2:-$(uname -n):$$} conclave_ttl=${lock_ttl:-30} conclave_job='' conclave_exit=1
  shift 2
  # Times are whole seconds, and rounding can cost three of them.
  if ! [ "$conclave_ttl" -ge 5 ]; then
    echo "lock_ttl must be at least 5, got $conclave_ttl" >&2
    return 1
  fi
  conclave_route="$(conclave_route_of "$conclave_name")&id=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')"
  conclave_signal=''
  trap 'conclave_signal=130' INT
  trap 'conclave_signal=143' TERM
  if conclave_acquire; then
    conclave_route="$conclave_route&token=${conclave_held##*@}"
    # A background command would otherwise read /dev/null.
    { CONCLAVE_LOCK=$conclave_held "$@" <&9 9<&- & } 9<&0
    conclave_job=$!
    conclave_hold >/dev/null &
    # A signal interrupts wait. The lock is held until the command has ended.
    while :; do
      [ -z "$conclave_signal" ] || kill "$conclave_job" 2>/dev/null || :
      wait "$conclave_job" && conclave_exit=0 || conclave_exit=$?
      kill -0 "$conclave_job" 2>/dev/null || break
    done
  fi
  # This also leaves the queue.
  (retry_seconds=5 && conclave_send "$conclave_route" -X DELETE -m 3) || :
  trap - INT TERM
  return "${conclave_signal:-$conclave_exit}"
}

# conclave_leader NAME prints the value of a leader or a lock's holder. Its exit status is 1 if there is none,
# and 2 after an error.
conclave_leader() {
  conclave_send "$(conclave_route_of "$1")" || :
  case $status:$body in
    200:*) printf '%s\n' "$body" ;;
    404:*'"key-not-found"'*) return 1 ;;
    *) printf 'cannot read the leader of %s: %s\n' "$1" "$body" >&2 && return 2 ;;
  esac
}

conclave_route_of() { printf 'locks?key=%s' "$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n' | sed 's/../%&/g')"; }

# The server keeps the place in the queue for one TTL, and each request resumes there. A wait lasts at most
# a third of the TTL, which leaves time to move away from a frozen server. It also delays a trap.
conclave_acquire() {
  conclave_wait=$((conclave_ttl < 30 ? conclave_ttl / 3 : 10))
  conclave_timeout=$((conclave_ttl < 40 ? conclave_ttl / 4 : 10))
  while [ -z "$conclave_signal" ]; do
    conclave_sent=$(date +%s)
    if ! conclave_attempt "$conclave_route&ttl=$conclave_ttl&wait=$conclave_wait" -X PUT \
      --data-raw "$conclave_value" -m $((conclave_wait + conclave_timeout)); then
      sleep 1
      continue
    fi
    case $status:$body in
      204:*)
        if [ -z "$conclave_granted" ] || [ -z "$conclave_held" ]; then
          echo "cannot acquire the lock $conclave_name: a proxy has removed the Conclave- headers" >&2
          break
        fi
        # The TTL counts from when the request was sent, and includes the wait.
        conclave_expiry=$((conclave_sent + conclave_granted - 1))
        [ -n "$conclave_signal" ] || [ "$(date +%s)" -ge "$conclave_expiry" ] || return 0
        ;;
      423:* | 409:*'"lock-lost"'*) ;;
      *) printf 'cannot acquire the lock %s: %s\n' "$conclave_name" "$body" >&2 && break ;;
    esac
  done
  return 1
}

# Renews the lock while the script and the command are alive. No attempt outlasts the TTL.
conclave_hold() {
  trap '' TERM # A command that is shutting down still needs its lock.
  conclave_most=$conclave_ttl conclave_due=$((conclave_ttl * 2 / 3))
  while kill -0 $$ 2>/dev/null && kill -0 "$conclave_job" 2>/dev/null; do
    conclave_sent=$(date +%s)
    conclave_left=$((conclave_expiry - conclave_sent))
    # If more time seems to be left than is possible, the clock has stepped back. The last attempt may have
    # taken its whole timeout, and the next is due at once.
    if [ "$conclave_left" -gt "$conclave_most" ]; then
      conclave_left=$((conclave_most - conclave_timeout))
      conclave_left=$((conclave_left < conclave_due ? conclave_left : conclave_due))
      conclave_expiry=$((conclave_sent + conclave_left))
    fi
    [ "$conclave_left" -gt 0 ] || break
    if [ "$conclave_left" -le "$conclave_due" ] &&
      conclave_attempt "$conclave_route" -X POST -m $((conclave_left < conclave_timeout ? conclave_left : conclave_timeout)); then
      [ "$status" = 204 ] || break
      conclave_expiry=$((conclave_sent + conclave_granted - 1))
    fi
    conclave_most=$((conclave_expiry - conclave_sent - 1))
    [ "$(date +%s)" -ge "$conclave_expiry" ] || sleep 1
  done
  ! kill "$conclave_job" 2>/dev/null || echo "lost the lock $conclave_name" >&2
}
