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

export QUORUM_WAIT_S=30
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

# Usage: replace_all_data [SCRIPT]. SCRIPT runs on each volume as soon as it has no data.
replace_all_data() {
  stop_cluster
  for member in $members; do on_volume "$member" "$SAVE_DATA; ${1:-}"; done
  update
  echo 'the cluster is restored; the change feed continues with a gap message'
}

replace_member() {
  check_member "$1"
  await_spare "$1" || fail "$1 keeps its data; start or replace the other members first"
  docker compose stop "$1"
  echo 'checking that the other members have a quorum'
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
    await_spare "$member" || fail "$member was not removed; start or replace the other members first"
    docker compose stop "$member"
    id=$(echo "$listed" | grep -F "//$member:" | cut -d, -f1)
    if [ -n "$id" ]; then conclavectl member remove "$id"; else echo "$member is not a member"; fi
    docker compose --progress quiet rm --force "$member" > /dev/null
  done
}

continue_from() {
  check_member "$1"
  docker compose up --detach --no-build --no-recreate $members
  echo 'checking whether the members form a quorum'
  if await_quorum; then
    echo 'the cluster has a quorum, so no member was forced'
    return
  fi
  on_volume "$1" 'test -e /data/member' || fail "$1 has no data; choose another member"
  stop_cluster
  on_volume "$1" 'cp -a /data/member "$(mktemp -d /data/saved.XXXXXX)"'
  for member in $members; do [ "$member" = "$1" ] || on_volume "$member" "$SAVE_DATA"; done
  on_volume "$1" 'rm -f /data/member/force-new-cluster; touch /data/.force-once'
  update "$1"
  update
}

restore_backup() {
  on_volume node1 '
    [ -n "$CONCLAVE_RESTORE_FROM" ] || { echo "set CONCLAVE_RESTORE_FROM in .env to the URL of the backup" >&2; exit 1; }
    conclavectl backup list --from "$CONCLAVE_RESTORE_FROM" \
      ${CONCLAVE_BACKUP_KEY_FILE:+--backup-key-file "$CONCLAVE_BACKUP_KEY_FILE"}'
  replace_all_data
}

# The cluster keeps serving until the file has been restored in every volume. Members ignore /data/.staged.
restore_snapshot() {
  [ -f "$1" ] && [ -r "$1" ] || fail "cannot read the file $1"
  token=restored-$(date +%s)
  for member in node1 node2 node3; do
    on_volume "$member" '
      rm -rf /data/.staged; mkdir /data/.staged; cd /data/.staged; cat > "./$2"
      url=$CONCLAVE_INITIAL_ADVERTISE_PEER_URLS
      conclavectl snapshot restore "./$2" --revision-gap on --data-dir "$2.data" \
        --name "$CONCLAVE_NAME" --initial-advertise-peer-urls "$url" --initial-cluster-token "$1" \
        --initial-cluster "$(echo node1=@node1:2380,node2=@node2:2380,node3=@node3:2380 | sed "s,@,${url%%:*}://,g")" ||
        { rm -r /data/.staged; exit 1; }
      rm "./$2"; mv "./$2.data" ready
    ' "$token" "$(basename "$1")" < "$1" || fail 'the cluster was not changed'
  done
  replace_all_data 'test ! -e /data/.staged || { mv /data/.staged/ready/member /data; rm -r /data/.staged; }'
}

# The file `deploying` names a stage that has not reached all servers yet.
rotate_ca() {
  [ -n "$(matching certs)" ] || fail 'COMPOSE_FILE does not list deploy/secure.yml'
  case $1 in trust | issue | retire) ;; *) fail "$usage" ;; esac
  on_volume certs '
    cd /certs/authority
    pending=$(cat deploying 2> /dev/null || :)
    [ "${pending:-$1}" = "$1" ] || { echo "the previous stage did not finish; run: sh deploy/stack.sh rotate-ca $pending" >&2; exit 1; }
    echo "$1" > deploying
    if ! output=$(conclavectl certs rotate-ca . --stage "$1" 2>&1); then
      [ -n "$pending" ] || rm deploying
      echo "$output" | sed "s/run --stage/run: sh deploy\/stack.sh rotate-ca/" >&2
      exit 1
    fi' "$1"
  # Some connections load the CA only at startup, and open ones still rely on the previous certificates.
  sh "$deploy/rolling-update.sh" --force-recreate
  on_volume certs 'rm /certs/authority/deploying'
  echo "the servers have completed the stage $1; give the files in certs:/certs/clients to all clients before the next stage"
}

secure_feed() {
  on_volume setup 'sh /setup.sh /data /run/secrets /compose secure-feed'
  docker compose stop nats
  update nats
  echo 'the token for consumers is:'
  on_volume setup 'cat nats-token; echo'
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
