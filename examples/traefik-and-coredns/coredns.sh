#!/bin/sh
# Resolves shop.example on 127.0.0.1:8053 to the registered instances.
set -eu
URLS=$(echo "${ENDPOINTS:-127.0.0.1:2379}" | sed 's|^|http://|; s|,| http://|g')

exec coredns -conf stdin <<EOF
example:${DNS_PORT:-8053} {
  bind 127.0.0.1
  etcd {
    path /names
    endpoint $URLS
  }
}
EOF
