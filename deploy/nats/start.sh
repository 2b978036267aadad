#!/bin/sh
# Usage: start.sh TOKEN_FILE CONFIG
# Starts NATS with the contents of TOKEN_FILE in $NATS_TOKEN. The token is quoted because NATS parses variables
# as configuration syntax, in which values such as 0123e5, true and 10k are not strings.
#
# If there is a file nats-tls beside TOKEN_FILE, tls.conf replaces CONFIG. NATS reloads a renewed certificate.
# It exits if the token or that file changes, so that its restart policy applies the change to every connection.
tls=$(dirname "$1")/nats-tls
access() { cat "$1"; ls "$tls"; } 2> /dev/null
certificate() { cat /certs/own.crt /certs/own.key; } 2> /dev/null
started=$(access "$1") loaded=$(certificate)

token=$(sed -e 's/^[[:space:]]*//' -e 's/[[:space:]]*$//' -e 's/[\\"]/\\&/g' "$1") || exit 1
if [ -z "$token" ]; then
  echo "$1 contains no token; add one, and pass the same file to the members" >&2
  exit 1
fi
config=$2
[ ! -e "$tls" ] || config=$(dirname "$2")/tls.conf

while sleep 5 && kill -0 $$; do
  [ "$(access "$1")" = "$started" ] || kill -TERM $$
  current=$(certificate)
  [ "$current" = "$loaded" ] || kill -HUP $$
  loaded=$current
done > /dev/null 2>&1 &
NATS_TOKEN="\"$token\"" exec nats-server -c "$config"
