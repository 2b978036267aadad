#!/bin/sh
# Usage: setup.sh DISCOVERY_DATA SECRETS COMPOSE_FILES [secure-feed]
# Runs in the `stack` volume before every start of docker-compose.yml, and maintains these files:
#
#   nats-token, grafana-password   The secrets in use: the operator's, or else the generated ones, or else `change-me`.
#   generated/                     The secrets that were generated for a secure stack.
#   tls                            The stack has run with secure.yml, and without allow-plaintext.yml.
#   nats-tls                       NATS requires TLS.
#   compacts                       The stack was created with automatic compaction.
#
# A stack of an earlier release gets no generated secrets, `nats-tls` or `compacts`, so that it keeps its clients
# and its history.
set -eu
discovery_data=$1 secrets=$2 compose_files=$3

# Usage: write FILE MODE. Readers never see a partial file.
write() { (umask 077 && cat > "$1.new") && chmod "$2" "$1.new" && sync "$1.new" && mv "$1.new" "$1"; }
is_default() { [ "$(tr -d '[:space:]' < "$1")" = change-me ]; }
generate() { mkdir -p generated && od -An -N24 -tx1 /dev/urandom | tr -d ' \n' | write "generated/$1" 600; }
is_set() { printenv "CONCLAVE_$1" > /dev/null || printenv "ETCD_$1" > /dev/null; }
warn() { echo "warning: $*" >&2; }

for name in nats-token grafana-password; do
  if [ -z "$(tr -d '[:space:]' < "$secrets/$name")" ]; then
    echo "the file with the secret $name is empty, or uid 1000 cannot read it" >&2
    exit 1
  fi
done

if [ -e tls ] && [ -z "${IS_SECURE:-}" ]; then
  echo 'this stack uses TLS; set COMPOSE_FILE=docker-compose.yml:deploy/secure.yml in .env, and start it again' >&2
  exit 1
fi
if [ "${IS_SECURE:-}" = true ]; then touch tls; fi

if [ ! -e nats-token ] && [ -z "$(ls -A "$discovery_data")" ]; then
  touch compacts
  if [ -n "${IS_SECURE:-}" ]; then
    generate grafana-password
    # The consumers of a stack with its own token may not have the CA.
    if is_default "$secrets/nats-token"; then generate nats-token && touch nats-tls; fi
  fi
fi
if [ "${4:-}" = secure-feed ]; then
  generate nats-token
  if [ -n "${IS_SECURE:-}" ]; then touch nats-tls; fi
  is_default "$secrets/nats-token" || warn 'the token is from NATS_TOKEN_FILE; to replace it, change that file'
fi

# Grafana runs as another user. The NATS token comes last, because it shows that the stack is set up.
for secret in grafana-password:644 nats-token:600; do
  name=${secret%:*}
  source=$secrets/$name
  if is_default "$source" && [ -e "generated/$name" ]; then source=generated/$name; fi
  write "$name" "${secret#*:}" < "$source"
done

if is_default nats-token; then
  warn 'NATS accepts the token change-me, which reads every key; to replace it, run: sh deploy/stack.sh secure-feed'
elif [ -n "${IS_SECURE:-}" ] && [ ! -e nats-tls ]; then
  warn 'NATS does not use TLS; to require it, run: sh deploy/stack.sh secure-feed'
fi
if [ ! -e compacts ] && ! is_set AUTO_COMPACTION_RETENTION; then
  warn 'the history is never compacted, so the database grows until it rejects writes;' \
    'set CONCLAVE_AUTO_COMPACTION_RETENTION in .env to 1h, or to 0 to keep all history'
fi
for variable in $(env | sed -n -E 's/^((CONCLAVE|ETCD)_[A-Z0-9_]+)=.*/\1/p'); do
  name=CONCLAVE_${variable#*_}
  if grep -h -s "^ *$name: " "$compose_files"/* | grep -q -v -F "\${$name"; then
    warn "$variable in .env has no effect, because the Compose files set $name; use an override file instead"
  fi
done
