#!/bin/sh
# An APT hook that cancels a purge of etcd's package, which would delete the data, the user and the
# configuration of the Conclave member that replaced it. The package is already removed, because it
# conflicts with conclave-etcd, so any further removal is a purge. APT writes one line for each action.
if grep -E '^etcd-server .* \*\*REMOVE\*\*$' >/dev/null; then
  echo "conclave-etcd: purging etcd-server would delete /var/lib/etcd, which Conclave uses." >&2
  echo 'Omit that package, or remove conclave-etcd first.' >&2
  exit 1
fi
