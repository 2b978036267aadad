#!/bin/sh
# The procedures of docs/getting-started/docker-compose.md that involve several containers. Run it where you run
# `docker compose`. If a command is interrupted, run it again. No command deletes data.
set -eu
. "$(dirname "$0")/compose/common.sh"
export QUORUM_WAIT_S=30

recover() { node=$1 && shift && run --use-aliases "$node" conclavectl recover "$@"; } # Peers check its address.
check_member() { echo "$members" | grep -q -x -F -e "$1" || fail "$1 is not one of the members:" $members; }
is_ready() { docker compose exec -T -e HEALTH_URL=http://127.0.0.1:2381/readyz "$1" node /opt/conclave/healthcheck.js 2> /dev/null; }

replace_member() {
  await_spare "$1" || fail "$1 keeps its data; start or replace the other members first"
  # The member would ignore the request if its log grew after `recover` had read it.
  docker compose stop "$1"
  recover "$1" rejoin --accept needless,lost-writes,other-cluster || { docker compose start "$1"; fail "$1 keeps its data"; }
  update "$1"
}

remove_members() {
  for member; do case $member in node4 | node5) ;; *) fail "only node4 and node5 can be removed, got $member" ;; esac; done
  for member; do
    await_spare "$member" || fail "$member was not removed; start or replace the other members first"
    # Only a member whose data records its removal can join again after the cluster has been restored.
    run conclavectl member remove --ignore-missing "$member"
    for _ in $(seq 30); do is_ready "$member" && sleep 1 || break; done
    docker compose stop "$member"
    # If it has restarted in the meantime, it has joined again.
    run conclavectl member remove --ignore-missing "$member" > /dev/null
    docker compose --progress quiet rm --force "$member" > /dev/null
  done
}

continue_from() {
  docker compose up --detach --no-build --no-recreate $members
  echo 'checking whether the members form a quorum'
  deadline=$(($(date +%s) + QUORUM_WAIT_S)) outcome='the cluster has a quorum, so no member was forced'
  until (for member in $members; do ! is_ready "$member" || exit 0; done; sleep 1; exit 1); do
    [ "$(date +%s)" -ge "$deadline" ] || continue
    docker compose stop $gateways $members
    recover "$1" continue --accept lost-writes
    update "$1"
    outcome="the cluster continues from the data of $1" && break
  done
  # A member that is joining may be needed for the quorum, so none is stopped until all are prepared.
  stale=$(for member in $members; do is_ready "$member" || ! recover "$member" rejoin --accept lost-writes >&2 || echo "$member"; done)
  [ -z "$stale" ] || docker compose stop $gateways $stale
  update && echo "$outcome"
}

# Usage: restore INPUT [-]. The gateways are stopped too, because `up --wait` fails at once if one is unhealthy.
restore() {
  input=$1 && shift && set -- restore "$@" --accept live-quorum,lost-writes,other-cluster,needless
  recover node1 "$@" --dry-run < "$input" > /dev/null || fail 'the cluster was not changed'
  docker compose stop $gateways $members
  for member in $members; do recover "$member" "$@" < "$input"; done
  update && echo 'the cluster is restored; the change feed continues with a gap message'
}

# Some connections load the CA only at startup, and open ones still rely on the previous certificates.
rotate_ca() {
  [ -n "$(matching certs)" ] || fail 'COMPOSE_FILE does not list deploy/secure.yml'
  output=$(run certs conclavectl compose stack-certs "$1" 2>&1) || fail "$(echo "$output" | sed 's,run --stage,run: sh deploy/stack.sh rotate-ca,')"
  sh "$deploy/rolling-update.sh" --force-recreate
  run certs rm /certs/authority/deploying
  echo "the servers have completed the stage $1; give the files in certs:/certs/clients to all clients before the next stage"
}

# `run certs` distributes the list, and issues certificates for CERTS_USERS: first so that root can commit the
# revocation, and then again because the commit also revokes the user's newest certificate.
revoke() {
  [ -n "$(matching certs)" ] || fail 'COMPOSE_FILE does not list deploy/secure.yml'
  if [ -f "$1" ]; then input=$1 name=/dev/shm/user.crt user=; else input=/dev/null name=$1 user=$1; fi
  run certs sh -ec 'cat > /dev/shm/user.crt; conclavectl certs revoke --list-only /certs/authority "$0"' "$name" < "$input" > /dev/null
  run certs
  output=$(run conclavectl certs revoke /certs ${user:+"$user"} 2>&1) && output=committed
  [ -z "$user" ] || run certs
  [ "$output" = committed ] || { echo "$output" >&2; fail "the revocation of $1 is not committed, so existing connections stay open"; }
  echo "revoked $1"
}

secure_feed() {
  run setup conclavectl compose setup-stack secure-feed
  docker compose stop nats
  update nats
  echo 'the token for consumers is:' && run setup cat nats-token
}

case "$#:${1:-}" in
  2:replace-member) check_member "$2" && replace_member "$2" ;;
  [23]:remove-member) shift && remove_members "$@" ;;
  2:continue-from) check_member "$2" && continue_from "$2" ;;
  1:restore-backup) restore /dev/null ;;
  2:restore-snapshot) restore "$2" - ;;
  2:rotate-ca) rotate_ca "$2" ;;
  2:revoke) revoke "$2" ;;
  1:secure-feed) secure_feed ;;
  *) fail 'Usage: sh deploy/stack.sh replace-member NODE | remove-member NODE... | continue-from NODE | restore-backup |
       restore-snapshot FILE | rotate-ca trust|issue|retire | revoke USER|FILE | secure-feed' ;;
esac
