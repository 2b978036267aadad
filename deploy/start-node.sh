#!/bin/sh
# The image's default command: starts a member with defaults that suit a container.
#
# A member refuses to start if a setting is given both as a flag and as an environment variable. Default flags
# in CMD would therefore conflict with the user's variables, and defaults in ENV with the user's flags. The
# defaults use the ETCD_ prefix because CONCLAVE_ variables take precedence, so either prefix overrides them.
# IMAGE_DATA_DIR marks the directory as a default, which a volume at /bitnami/etcd or /var/lib/etcd replaces.
[ -n "$ETCD_DATA_DIR" ] || export ETCD_DATA_DIR=/data IMAGE_DATA_DIR=true
export ETCD_LISTEN_CLIENT_URLS="${ETCD_LISTEN_CLIENT_URLS:-http://0.0.0.0:2379}"
export ETCD_ADVERTISE_CLIENT_URLS="${ETCD_ADVERTISE_CLIENT_URLS:-http://127.0.0.1:2379}"
exec conclave-node
