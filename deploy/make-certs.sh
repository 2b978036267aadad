#!/bin/sh
# Generates the certificates for deploy/secure.yml on the first run, and renews them on later runs. Each server
# volume receives ca.crt and its own key pair, and the clients volume receives the user certificates. The CA key
# stays in its own volume.
set -e
umask 077
cd /certs
verb=renew
[ -e authority/ca.key ] || verb=init
conclavectl certs "$verb" authority --hosts "$HOSTS" --users "$USERS" >/dev/null
for server in member gateway discovery; do
  for file in ca.crt "$server.crt" "$server.key"; do
    name=own.${file##*.}
    [ "$file" = ca.crt ] && name=$file
    cp "authority/$file" "$server/.new"
    mv "$server/.new" "$server/$name"
  done
done
cp authority/ca.crt authority/user-* clients/
