#!/bin/sh
# Starts a member of docker-compose.yml with the defaults that .env can override. setup.sh describes the files in /stack.
set -eu
data=${MEMBER_DATA:-/data} stack=${MEMBER_STACK:-/stack}

is_set() { printenv "CONCLAVE_$1" > /dev/null || printenv "ETCD_$1" > /dev/null; }
default() { is_set "$1" || export "CONCLAVE_$1=$2"; }

default METRICS extensive
if ! is_set FEED_NATS; then
  default FEED_NATS nats://nats:4222
  default FEED_NATS_TOKEN_FILE "$stack/nats-token"
  # 4 GiB of the 10 GiB in nats.conf. An existing stream keeps its settings, and doctor warns near this size.
  default FEED_STREAM_MAX_BYTES 4294967296
  if [ -e "$stack/nats-tls" ]; then default FEED_NATS_CA_FILE /certs/ca.crt; fi
fi

# Data that was copied into a new stack keeps its history.
[ -e "$data/member" ] || touch "$data/.started-empty"
[ -e "$data/.started-empty" ] || rm -f "$stack/compacts"
if [ -e "$stack/compacts" ] && ! is_set AUTO_COMPACTION_MODE; then default AUTO_COMPACTION_RETENTION 1h; fi

# `stack.sh continue-from` requests one forced start.
if [ -e "$data/.force-once" ]; then
  rm "$data/.force-once"
  export CONCLAVE_FORCE_NEW_CLUSTER=true
fi

# These belong to Compose and to the gateways. The member would report them as unrecognized.
unset CONCLAVE_IMAGE CONCLAVE_TOKEN CONCLAVE_BACKUP_VOLUME $(env | sed -n -E 's/^(CONCLAVE_GATEWAY_[A-Z0-9_]+)=.*/\1/p')
exec conclave-node --data-dir="$data"
