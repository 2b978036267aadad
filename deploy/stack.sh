#!/bin/sh
# The procedures of docs/getting-started/docker-compose.md that take several steps. Run it where you run
# `docker compose`. If a command is interrupted, run it again. No command deletes data: a member's previous data is
# moved to /data/saved.* in its volume.
set -eu
. "$(dirname "$0")/compose/common.sh"

usage='Usage: sh deploy/stack.sh COMMAND

  replace-member NODE     Move the data of a member aside, so that it joins again.
  remove-member NODE...   Remove node4 or node5 from the cluster.
  continue-from NODE      After a loss of quorum, continue from the data of one member.
  restore-backup          Replace the data with the backup at CONCLAVE_RESTORE_FROM.
  restore-snapshot FILE   Replace the data with a snapshot.
  rotate-ca STAGE         Run the stage trust, issue or retire of a replacement of the CA.
  secure-feed             Generate a new NATS token. With deploy/secure.yml, also require TLS.'

QUORUM_WAIT_S=30
SAVE_DATA='rm -f /data/.force-once; test ! -e /data/member || mv /data/member "$(mktemp -d /data/saved.XXXXXX)"'

# Usage: on_volume NODE SCRIPT [ARGUMENT...]
on_volume() {
  node=$1 script=$2
  shift 2
  docker compose --progress quiet run --rm --no-deps -T "$node" sh -ec "$script" sh "$@"
}
check_member() { echo "$members" | grep -q -x -F -e "$1" || fail "$1 is not one of the members:" $members; }
conclavectl() { docker compose run --rm -T conclavectl "$@"; }

# Succeeds as soon as any member serves a linearizable read.
await_quorum() {
  deadline=$(($(date +%s) + QUORUM_WAIT_S))
  while [ "$(date +%s)" -lt "$deadline" ]; do
    for member in $members; do
      if is_running "$member" && docker compose exec -T -e HEALTH_URL=http://127.0.0.1:2381/readyz "$member" \
        node /opt/conclave/healthcheck.js 2> /dev/null; then return; fi
    done
    sleep 1
  done
  return 1
}

# The gateways are stopped too, because `up --wait` fails at once if a running container is unhealthy.
stop_cluster() { docker compose stop $gateways $members; }

# The restored cluster has a new ID, and must not continue the stream of the previous one.
save_all_data() {
  stop_cluster
  docker compose stop nats
  for member in $members; do on_volume "$member" "$SAVE_DATA"; done
  on_volume nats 'for stream in /data/jetstream/*/streams/"$1"; do
    test ! -e "$stream" || mv "$stream" "$(mktemp -d /data/saved.XXXXXX)"
  done' "$(on_volume node1 'echo "${CONCLAVE_FEED_STREAM:-${ETCD_FEED_STREAM:-CONCLAVE}}"')"
}

replace_member() {
  check_member "$1"
  await_spare "$1"
  docker compose stop "$1"
  if ! await_quorum; then
    docker compose up --detach --no-build "$1"
    fail "the other members have no quorum, so $1 keeps its data; run: docker compose exec $1 conclavectl doctor"
  fi
  on_volume "$1" "$SAVE_DATA"
  update "$1"
}

remove_member() {
  for member; do
    case $member in node4 | node5) ;; *) fail "only node4 and node5 can be removed, got $member" ;; esac
  done
  for member; do
    listed=$(conclavectl member list)
    # A running member would join again.
    await_spare "$member"
    docker compose stop "$member"
    id=$(echo "$listed" | grep -F "//$member:" | cut -d, -f1)
    [ -z "$id" ] || conclavectl member remove "$id"
    docker compose rm --force "$member"
  done
}

continue_from() {
  check_member "$1"
  docker compose up --detach --no-build --no-recreate $members
  if await_quorum; then
    echo 'the cluster has a quorum, so no member was forced'
    return
  fi
  on_volume "$1" 'test -e /data/member/wal || test -e /data/member/log' || fail "$1 has no data; choose another member"
  stop_cluster
  on_volume "$1" 'cp -a /data/member "$(mktemp -d /data/saved.XXXXXX)"'
  for member in $members; do [ "$member" = "$1" ] || on_volume "$member" "$SAVE_DATA"; done
  on_volume "$1" 'rm -f /data/member/force-new-cluster; touch /data/.force-once'
  update "$1"
  update
}

restore_backup() {
  on_volume node1 'conclavectl backup list --from "${CONCLAVE_RESTORE_FROM:?set it in .env}" \
    ${CONCLAVE_BACKUP_KEY_FILE:+--backup-key-file "$CONCLAVE_BACKUP_KEY_FILE"}'
  save_all_data
  update
}

# The cluster keeps serving until the file has been restored in every volume.
restore_snapshot() {
  [ -f "$1" ] && [ -r "$1" ] || fail "cannot read the file $1"
  for member in node1 node2 node3; do
    on_volume "$member" '
      rm -rf /data/restoring; mkdir /data/restoring; cat > /data/restoring/snapshot
      url=$CONCLAVE_INITIAL_ADVERTISE_PEER_URLS
      conclavectl snapshot restore /data/restoring/snapshot --revision-gap on --data-dir /data/restoring/data \
        --name "$CONCLAVE_NAME" --initial-advertise-peer-urls "$url" --initial-cluster-token "$1" \
        --initial-cluster "$(echo node1=@node1:2380,node2=@node2:2380,node3=@node3:2380 | sed "s,@,${url%%:*}://,g")"
    ' "${token:=restored-$(date +%s)}" < "$1"
  done
  save_all_data
  for member in node1 node2 node3; do
    on_volume "$member" 'mv /data/restoring/data/member /data; rm -r /data/restoring'
  done
  update
}

rotate_ca() {
  [ -n "$(matching certs)" ] || fail 'COMPOSE_FILE does not list deploy/secure.yml'
  docker compose run --rm -T certs conclavectl certs rotate-ca /certs/authority --stage "$1"
  # Some connections load the CA only at startup, and open ones still rely on the previous certificates.
  sh "$deploy/rolling-update.sh" --force-recreate
}

secure_feed() {
  docker compose run --rm -T setup sh /setup.sh /data /run/secrets /compose secure-feed
}

case "$#:${1:-}" in
  2:replace-member) replace_member "$2" ;;
  [23]:remove-member) shift && remove_member "$@" ;;
  2:continue-from) continue_from "$2" ;;
  1:restore-backup) restore_backup ;;
  2:restore-snapshot) restore_snapshot "$2" ;;
  2:rotate-ca) rotate_ca "$2" ;;
  1:secure-feed) secure_feed ;;
  *) fail "$usage" ;;
esac
