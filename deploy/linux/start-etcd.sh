#!/bin/sh
# Starts a member for etcd.service with the host's etcd configuration. systemd has already loaded the
# environment files. A member with the wrong configuration could start an empty cluster, so this script
# exits unless the choice is clear. The arguments are passed to the member.
set -euf

refuse() {
  echo "$1" >&2
  exit 78
}

# systemd reads the environment files as root, so the user etcd needs no access to them.
check_unreadable() {
  case $1 in
    *ml) ;;
    *) if env | grep -q '^ETCD_'; then return; fi ;;
  esac
  refuse "user $(id -un) cannot read $1; change its owner or mode"
}

if [ -d /etc/etcd ] && [ ! -x /etc/etcd ]; then check_unreadable /etc/etcd; fi
yaml=
found=
for file in /etc/default/etcd /etc/etcd/etcd.conf /etc/etcd/etcd.conf.yaml /etc/etcd/etcd.conf.yml \
  /etc/etcd/etcd.yaml /etc/etcd/etcd.yml; do
  [ -e "$file" ] || continue
  if [ ! -r "$file" ]; then
    check_unreadable "$file"
    found="$found $file"
  elif grep -Eq '^[[:space:]]*(ETCD_[A-Z0-9_]+|DAEMON_ARGS)=["'\'']?[^"'\'']' "$file"; then
    found="$found $file"
  elif grep -Eq '^[[:space:]{]*["'\'']?[a-z-]+["'\'']?[[:space:]]*:' "$file"; then
    found="$found $file"
    yaml=$file
  fi
done

case "${ETCD_CONFIG_FILE:+-config-file} $*" in
  *-config-file*) exec /usr/bin/etcd "$@" ;;
esac

if [ "$(echo "$found" | wc -w)" -gt 1 ]; then
  refuse "found etcd settings in several files:$found; rename all but one, or set ETCD_CONFIG_FILE"
elif [ -n "$yaml" ]; then
  exec /usr/bin/etcd --config-file "$yaml"
elif [ -e /etc/default/etcd ] && [ "$found" != ' /etc/etcd/etcd.conf' ]; then
  # The defaults of Debian's unit.
  export ETCD_NAME="${ETCD_NAME:-$(uname -n)}" ETCD_DATA_DIR="${ETCD_DATA_DIR:-/var/lib/etcd/default}"
elif [ -z "$found" ] && [ -z "${ETCD_DATA_DIR:-}" ]; then
  refuse 'found no etcd settings; write ETCD_* variables to /etc/etcd/etcd.conf, or YAML to /etc/etcd/etcd.conf.yaml'
fi
exec /usr/bin/etcd "$@"
