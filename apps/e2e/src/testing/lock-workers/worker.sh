#!/bin/sh
# Increments the counter under the lock until the file `stop` exists.
#   worker.sh NAME              uses only curl
#   worker.sh NAME COMMAND...   uses `COMMAND lock`, which runs this script again without arguments
set -u

# Prints the response of the first gateway that sends a final status.
api() {
  route=$1
  shift
  for endpoint in $(yes "$(echo "$ENDPOINTS" | tr , ' ')" | head -n 300); do
    reply=$(curl -s -m 8 -u "$LOGIN" --cacert "$CA_FILE" --cert "$CERT_FILE" --key "$KEY_FILE" \
      -w ' %header{conclave-lock} %{http_code}' "$@" "$endpoint/api/$route")
    case $reply in *' 2'??) echo "${reply% *}" && return ;; *' 40'[0-7]) break ;; esac
    sleep 0.1
  done
  echo "$route: $reply" >&2
  exit 1
}

increment() {
  echo "begin $WORKER" >>log
  count=$(api keys/app/counter) || exit 1
  api "keys/app/counter$1" -X PUT -d $((count + 1)) >/dev/null
  echo "end $WORKER $((count + 1))" >>log
}

if [ $# = 0 ]; then
  # etcdctl has no token for its command.
  token=${CONCLAVE_LOCK_TOKEN:-$(api "list?prefix=$ETCD_LOCK_KEY" | sed -n 's/.*"revision":\([0-9]*\)}].*/\1/p')}
  increment "?lock=$ETCD_LOCK_KEY@$token"
  exit
fi
export WORKER="$1"
shift
until [ -e stop ]; do
  if [ $# = 0 ]; then
    lock="locks/app/lock?id=$(od -An -N16 -tx1 /dev/urandom | tr -d ' ')"
    held=$(api "$lock&ttl=$TTL&wait=5" -X PUT) || exit 1
    increment "?lock=${held# }"
    api "$lock" -X DELETE >/dev/null
  else
    # The commands exit if their gateway fails at the wrong moment.
    "$@" lock --ttl "$TTL" app/lock -- sh "$0" || sleep 0.1
  fi
done
