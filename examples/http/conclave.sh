# A client of Conclave's plain HTTP API, for POSIX shells. It needs curl 7.84 or later. Without Linux's /proc,
# it also needs perl and ps. It reads ENDPOINTS, LOGIN, CA_FILE, CERT_FILE and KEY_FILE.
#
# Times are hundredths of a second on a monotonic clock.
# shellcheck shell=sh disable=SC2034 # The caller reads the results.

# conclave_encode TEXT prints a key, a prefix or a name for use as a parameter: keys?key=...
conclave_encode() { printf %s "$1" | od -An -v -tx1 | tr -d ' \n' | sed 's/../%&/g'; }

# conclave_send ROUTE [CURL-FLAGS] tries the endpoints in turn until one gives a final status, for about
# retry_seconds. It sets status, etag, event_id and body. Its exit status is 0 after 2xx or if the key does
# not exist, 1 if a condition has failed, and 2 after any other error, which it prints.
conclave_send() {
  conclave_retry "$@"
  conclave_result
}

# conclave_write ROUTE CURL-FLAGS is conclave_send with an ID, so that the request is applied at most once.
# After the exit status 2, it may have been applied, unless the code in the body is lock-lost.
conclave_write() {
  conclave_retry_write "$@"
  conclave_result
}

# conclave_leader NAME prints the value of a leader or a lock's holder. Its exit status is 1 if there is none,
# and 2 after an error.
conclave_leader() {
  conclave_send "locks?key=$(conclave_encode "$1")" || return 2
  [ "$status" = 200 ] && printf '%s\n' "$body"
}

# conclave_register KEY VALUE keeps a key until SIGHUP, SIGINT, SIGQUIT or SIGTERM, and then deletes it. It
# fails with 2 if the first write is rejected, or if the user is denied later. Processes that register the same
# key and value share it, and only the last to write it deletes it.
conclave_register() {
  conclave_key="?key=$(conclave_encode "$1")" conclave_written='' conclave_renewing='' conclave_exit=0
  conclave_trap
  while [ -z "$conclave_signal" ]; do
    if [ -z "$conclave_written" ]; then conclave_put_registration "$2"; else conclave_refresh "$2"; fi
    case $status in
      2?? | 412) ;;
      *)
        [ -z "$conclave_signal" ] || break
        conclave_report "cannot register $1"
        if conclave_is_code unauthenticated || conclave_is_code permission-denied ||
          { [ -z "$conclave_written" ] && conclave_is_final; }; then
          conclave_exit=2
          break
        fi
        ;;
    esac
    conclave_sleep 300
  done
  [ -z "$conclave_written" ] || conclave_clean_up "keys$conclave_key" -H "If-Match: $conclave_written"
  conclave_untrap
  return "$conclave_exit"
}

# conclave_lock NAME COMMAND... waits for a lock, holds it until COMMAND and its background processes have
# exited, and returns its exit status. A daemon, which has left its parent and its session, is exempt.
# COMMAND, which can be a function, gets CONCLAVE_LOCK for "?lock=". The TTL is lock_ttl, by default 30 seconds.
#
# If the lock may be lost, or after SIGHUP, SIGINT, SIGQUIT or SIGTERM, all processes of COMMAND get SIGTERM and
# later SIGKILL, and the exit status is not 0. The traps for these signals are reset afterward.
conclave_lock() {
  conclave_name=$1
  shift
  conclave_campaign "$conclave_name" '' "$@"
}

# conclave_campaign NAME VALUE COMMAND... is conclave_lock with a value. The default is HOST:PID.
conclave_campaign() {
  conclave_ttl=${lock_ttl:-30}
  case $#:$conclave_ttl in
    [012]:*) echo 'conclave: a lock needs a name and a command' >&2 && return 1 ;;
    *:[0-4] | *:0* | *:*[!0-9]*) echo "lock_ttl must be at least 5, got $conclave_ttl" >&2 && return 1 ;;
  esac
  conclave_name=$1 conclave_value=${2:-$(uname -n):$$} conclave_id=$(conclave_random 16) conclave_exit=1
  shift 2
  # The servers recognize an overwritten key as a lock's only by this form of ID.
  conclave_route="locks?key=$(conclave_encode "$conclave_name")&id=lock-$conclave_id"
  # A frozen server may take this long, and the command has that long between SIGTERM and SIGKILL.
  conclave_timeout=$((conclave_ttl < 50 ? conclave_ttl * 20 : 1000)) conclave_grace=$((conclave_ttl * 100 / 6))
  conclave_trap
  if conclave_acquire; then
    conclave_route="$conclave_route&token=${conclave_held##*@}"
    conclave_run "$@"
  fi
  conclave_clean_up "$conclave_route" # This also leaves the queue.
  conclave_exit=${conclave_signal:-$conclave_exit}
  conclave_untrap
  return "$conclave_exit"
}

# The rest of this file is internal. First, requests.

conclave_retry() {
  conclave_clock
  conclave_deadline=$((conclave_now + ${retry_seconds:-60} * 100)) conclave_delay=50
  while :; do
    for _ in $(conclave_endpoints); do
      if conclave_attempt "$@" || [ -n "${conclave_signal:-}" ]; then return 0; fi
    done
    conclave_clock
    [ "$conclave_now" -lt "$conclave_deadline" ] || return 0
    # The delay grows, and is random so that clients do not retry together.
    conclave_sleep $((conclave_delay + 0x$(conclave_random 1) % conclave_delay))
    conclave_delay=$((conclave_delay < 200 ? conclave_delay * 2 : 200))
  done
}

conclave_retry_write() {
  for _ in 1 2 3; do
    # No cluster accepts this ID, and no key has this ETag. The rejection contains the cluster's time.
    conclave_retry keys/time -X DELETE -H 'Write-Id: ffffffff-ffff-7fff-bfff-ffffffffffff' -H 'If-Match: "1"'
    case $status:$body in
      *'"writeIdTime":'*) conclave_time=${body##*'"writeIdTime":'} ;;
      204:* | 404:*'"key-not-found"'* | 412:*)
        status=000 body="the response lacks the cluster's time; check the URL, and any proxy in between"
        return 0
        ;;
      *) return 0 ;;
    esac
    conclave_retry "$@" -H "Write-Id: $(printf '%012x%s' "${conclave_time%%[!0-9]*}" "$(conclave_random 9)" |
      sed -E 's/(.{8})(.{4})(.{3})(.{3})/\1-\2-7\3-8\4-/')"
    conclave_is_code not-applied || return 0
  done
}

# conclave_attempt ROUTE [CURL-FLAGS] sends a request once. It fails if the status is not final, and the next
# attempt then goes to another endpoint.
conclave_attempt() {
  # curl would drop a # and all that follows it, including the lock.
  conclave_path=$(printf %s "$1" | LC_ALL=C sed 's/#/%23/g; s/ /%20/g')
  shift
  conclave_endpoint=$(conclave_endpoints | awk -v n="${conclave_failures:-0}" '{ url[NR] = $0 } END { print url[n % NR + 1] }')
  case ${CA_FILE:-}${CERT_FILE:-}:$conclave_endpoint in
    :* | *:https://*) ;;
    *)
      if [ -n "${LOGIN:-}" ] || [ "$conclave_endpoint" != "${conclave_endpoint#*@}" ]; then
        status=400 etag='' event_id='' conclave_granted='' conclave_held=''
        body='it would receive the password without TLS; use https URLs in ENDPOINTS, or unset CA_FILE and CERT_FILE'
        return 0
      fi
      ;;
  esac
  # The password goes through standard input, so that ps does not show it. After a redirect, curl would repeat
  # a write without its value.
  body=$(printf %s "${LOGIN:-}" | sed 's/[\\"]/\\&/g; s/.*/user = "&"/' |
    curl -sS -K - -m 10 --globoff --path-as-is \
      ${CA_FILE:+--cacert "$CA_FILE"} ${CERT_FILE:+--cert "$CERT_FILE" --key "$KEY_FILE"} \
      -w '|%{method}|%{http_code}|%header{etag}|%header{conclave-event-id}|%header{conclave-ttl}|%header{conclave-lock}' \
      "$@" --no-location "${conclave_endpoint%/}/api/$conclave_path") || body='no response||000||||'
  conclave_held=${body##*|} body=${body%|*}
  conclave_granted=${body##*|} body=${body%|*}
  event_id=${body##*|} body=${body%|*}
  etag=${body##*|} body=${body%|*}
  status=${body##*|} body=${body%|*}
  conclave_method=${body##*|} body=${body%|*}
  if [ "${status#2}" != "$status" ] && ! conclave_is_from_api; then
    body="a proxy has sent a $status response of its own, or removed headers; check the URL"
    status=000 etag='' event_id='' conclave_failures=$((${conclave_failures:-0} + 1))
    return 0
  fi
  conclave_is_final && return
  conclave_failures=$((${conclave_failures:-0} + 1))
  return 1
}

conclave_endpoints() { echo "${ENDPOINTS:-http://127.0.0.1:2379}" | tr , ' ' | tr ' ' '\n' | grep .; }

conclave_is_final() { case $status in 501 | 507) ;; 000 | 408 | 429 | 5??) return 1 ;; esac; }

# A success needs the API's status and headers. A proxy's own page often has the status 200, and may have an ETag.
conclave_is_from_api() {
  case $conclave_method:$status in GET:200 | HEAD:200 | PUT:20[14] | POST:204 | DELETE:204) ;; *) return 1 ;; esac
  case $conclave_method:${conclave_path%%[/?]*} in
    DELETE:*) ;;
    PUT:locks | POST:locks) [ -n "$conclave_granted" ] && [ -n "$conclave_held" ] ;;
    *:renew) [ -n "$conclave_granted" ] ;;
    *:list) [ -n "$event_id" ] ;;
    *:keys | *:locks | *:txn) case ${etag#W/} in '' | *[!0-9\"]*) return 1 ;; esac ;;
  esac
}

# A result, such as a missing key, needs the API's code, because the status alone may be a proxy's.
conclave_is_code() { case $status:$body in [45]??:*"\"code\":\"$1\""*) ;; *) return 1 ;; esac; }

conclave_result() {
  case $status in 2??) return 0 ;; esac
  if conclave_is_code key-not-found; then return 0; fi
  if conclave_is_code precondition-failed; then return 1; fi
  conclave_report 'conclave: the request has failed'
  return 2
}

conclave_report() { printf '%s: %s: status %s: %.300s\n' "$1" "${conclave_endpoint##*@}" "$status" "$body" >&2; }

# conclave_clean_up ROUTE [CURL-FLAGS] deletes a lock or a registration, also after a signal.
conclave_clean_up() { (conclave_signal='' retry_seconds=5 && conclave_retry "$@" -X DELETE -m 3) || :; }

# Time, randomness and signals.

# conclave_clock sets conclave_now.
conclave_clock() {
  if [ -r /proc/uptime ]; then
    IFS=' ' read -r conclave_now _ </proc/uptime
    # The 1 keeps a leading zero from making the fraction octal.
    conclave_now=$((${conclave_now%.*} * 100 + 1${conclave_now#*.} - 100))
  else
    conclave_now=$(perl -MTime::HiRes=clock_gettime,CLOCK_MONOTONIC -e 'print int 100 * clock_gettime CLOCK_MONOTONIC')
  fi
}

conclave_seconds() { printf '%d.%02d' $(($1 / 100)) $(($1 % 100)); }

# A trap interrupts wait, but not a command in the foreground.
conclave_sleep() {
  sleep "$(conclave_seconds "$1")" >/dev/null 2>&1 &
  wait $! || :
}

conclave_random() { od -An -v -N"$1" -tx1 /dev/urandom | tr -d ' \n'; }

conclave_trap() {
  conclave_signal=''
  trap 'conclave_signal=129' HUP
  trap 'conclave_signal=130' INT
  trap 'conclave_signal=131' QUIT
  trap 'conclave_signal=143' TERM
}

conclave_untrap() {
  trap - HUP INT QUIT TERM
  conclave_signal=''
}

# Registrations.

# conclave_put_registration VALUE [CURL-FLAGS]
conclave_put_registration() {
  conclave_retry_write "keys$conclave_key&ttl=30" -X PUT --data-raw "$@"
  case $status in 2??) conclave_written=$etag conclave_renewing=$etag ;; esac
}

# conclave_refresh VALUE renews the key whichever process wrote that value, and leaves another value alone.
conclave_refresh() {
  if [ -n "$conclave_renewing" ]; then
    conclave_retry "renew$conclave_key" -X POST -H "If-Match: $conclave_renewing" -m 5
    if conclave_is_code no-ttl; then
      conclave_put_registration "$1" -H "If-Match: $conclave_renewing"
      return 0
    fi
    [ "$status" = 412 ] || return 0
  fi
  conclave_renewing=''
  conclave_retry "keys$conclave_key"
  if conclave_is_code key-not-found; then
    conclave_put_registration "$1" -H 'If-None-Match: *'
  elif [ "$status:$body" = "200:$1" ]; then
    conclave_renewing=$etag
  fi
}

# Locks.

# The server keeps the place in the queue for one TTL, and each request resumes there. A wait lasts at most
# a third of the TTL, which leaves time to move away from a frozen server. It also delays a trap.
conclave_acquire() {
  conclave_wait=$((conclave_ttl < 30 ? conclave_ttl / 3 : 10))
  while [ -z "$conclave_signal" ]; do
    conclave_clock
    if ! conclave_attempt "$conclave_route&ttl=$conclave_ttl&wait=$conclave_wait" -X PUT \
      --data-raw "$conclave_value" -m "$(conclave_seconds $((conclave_wait * 100 + conclave_timeout)))"; then
      conclave_sleep 50
    elif [ "$status" = 204 ]; then
      conclave_extend
      conclave_clock
      [ -n "$conclave_signal" ] || [ "$conclave_now" -ge "$conclave_stop" ] || return 0
    elif ! conclave_is_code lock-held && ! conclave_is_code lock-lost; then
      conclave_report "cannot acquire the lock $conclave_name"
      break
    fi
  done
  return 1
}

# Sets the times for the next renewal, for SIGTERM and for SIGKILL, which is half a second before the lock can
# pass. The TTL counts from conclave_now, when the request was sent, and includes any wait.
conclave_extend() {
  conclave_due=$((conclave_now + conclave_granted * 100 - conclave_ttl * 75))
  conclave_kill=$((conclave_now + conclave_granted * 100 - 50))
  conclave_stop=$((conclave_kill - conclave_grace))
}

# conclave_run COMMAND... runs the command and the renewals, and sets conclave_exit once both have ended.
conclave_run() {
  conclave_owner=$(exec sh -c 'echo "$PPID"') # In a subshell, $$ is another process.
  # A background command would otherwise read /dev/null.
  { conclave_start "$@" <&9 9<&- & } 9<&0
  # conclave_first is cleared once that process has exited, because another can then get its ID.
  conclave_job=$! conclave_first=$!
  conclave_hold >/dev/null &
  conclave_holder=$!
  # Any trap interrupts wait, including the caller's.
  while [ -z "$conclave_signal" ]; do
    wait "$conclave_job" && conclave_exit=0 || conclave_exit=$?
    kill -0 "$conclave_job" 2>/dev/null || { conclave_first='' && break; }
  done
  conclave_delay=5
  # One scan misses a process that starts a successor and exits meanwhile.
  while [ -z "$conclave_signal" ] && [ -n "$(conclave_job_processes '' && conclave_job_processes '')" ]; do
    conclave_sleep "$conclave_delay"
    conclave_delay=$((conclave_delay < 50 ? conclave_delay * 2 : 100))
  done
  if [ -n "$conclave_signal" ]; then
    conclave_clock
    conclave_end_job $((conclave_now + conclave_ttl * 100)) # The renewals continue meanwhile.
  fi
  # The shell would report the signal if it arrives before its trap is set.
  while kill -USR1 "$conclave_holder" || :; do
    wait "$conclave_holder" || [ $? != 3 ] || [ "$conclave_exit" != 0 ] || conclave_exit=1
    kill -0 "$conclave_holder" || break
  done 2>/dev/null
}

# Marks the command's processes for conclave_job_processes. Programs inherit the variable, and subshells the file.
conclave_start() {
  export CONCLAVE_LOCK="$conclave_held" "conclave_job_$conclave_id=1"
  if [ -r /proc/self/stat ]; then exec 9</proc/self/stat; fi
  "$@"
}

# Renews the lock until SIGUSR1. If the lock may be lost or the script has died, it ends the command, and exits
# with 3. Only lock-lost or the end of the TTL is a loss: any other failure says nothing about the lock.
conclave_hold() {
  trap '' HUP INT PIPE QUIT TERM # A command that is shutting down still needs its lock.
  conclave_is_done=''
  trap 'conclave_is_done=1' USR1
  while conclave_clock && conclave_left=$((conclave_stop - conclave_now)) && [ "$conclave_left" -gt 0 ]; do
    [ -z "$conclave_is_done" ] || exit 0
    kill -0 "$conclave_job" 2>/dev/null || conclave_first=''
    if ! kill -0 "$conclave_owner" 2>/dev/null; then
      conclave_end_job $((conclave_now + conclave_grace))
      conclave_clean_up "$conclave_route"
      exit 3
    fi
    if [ "$conclave_now" -ge "$conclave_due" ]; then
      conclave_attempt "$conclave_route" -X POST \
        -m "$(conclave_seconds $((conclave_left < conclave_timeout ? conclave_left : conclave_timeout)))" || :
      if [ "$status" = 204 ]; then
        conclave_extend
      elif conclave_is_code lock-lost; then
        conclave_kill=$((conclave_now + 100)) # Another client may already hold the lock.
        break
      else
        conclave_due=$((conclave_now + 50))
      fi
      continue
    fi
    conclave_left=$(((conclave_due < conclave_stop ? conclave_due : conclave_stop) - conclave_now))
    conclave_sleep $((conclave_left < 100 ? conclave_left : 100))
  done
  trap '' USR1
  conclave_end_job "$conclave_kill"
  echo "lost the lock $conclave_name" >&2 || :
  exit 3
}

# conclave_end_job TIME sends SIGTERM to the command's processes, SIGKILL from TIME on, and waits until none is left.
conclave_end_job() {
  conclave_pids=$(conclave_job_processes "$conclave_first")
  conclave_signal_job TERM
  while conclave_pids=$(conclave_job_processes "$conclave_pids") && [ -n "$conclave_pids" ]; do
    conclave_clock
    [ "$conclave_now" -lt "$1" ] || conclave_signal_job KILL
    sleep 0.1 || :
  done
}

# The caller's IFS may not split at spaces.
conclave_signal_job() { eval "kill -$1 $conclave_pids" 2>/dev/null || :; }

# conclave_job_processes PIDS prints those that still run, the processes of this session with the command's
# marks, and all their descendants. A process group would not do: without a terminal, most shells cannot create
# one for a function, and programs such as timeout leave theirs.
conclave_job_processes() {
  {
    set +ef
    if [ -r /proc/self/stat ]; then
      grep -l "conclave_job_$conclave_id=" /proc/[0-9]*/environ
      find /proc/[0-9]*/fd/9 -prune -exec ls -l {} + | sed -nE "s|.* (/proc/.*) -> /proc/$conclave_job/stat.*|\1|p"
      sed 's/.*) /self /' /proc/self/stat
      cat /proc/[0-9]*/stat | LC_ALL=C sed 's/ (.*) / /'
    else
      ps -A -o pid= -o stat= -o ppid=
    fi
    :
  } 2>/dev/null | awk -v known="$1" '
    BEGIN { for (i = split(known, pids); i > 0; i--) isJob[pids[i]] = 1 }
    /^\/proc\// { split($0, path, "/"); isMarked[path[3]] = 1; next }
    $1 == "self" { session = $5; next }
    $2 !~ /^[ZX]/ { parent[$1] = $3; if (($1 in isMarked) && $5 == session) isJob[$1] = 1 }
    END {
      do {
        added = 0
        for (pid in parent) if (!(pid in isJob) && (parent[pid] in isJob)) added = isJob[pid] = 1
      } while (added)
      for (pid in parent) if (pid in isJob) printf "%s ", pid
    }'
}
