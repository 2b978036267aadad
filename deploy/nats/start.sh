#!/bin/sh
# Usage: start.sh TOKEN_FILE CONFIG
# Starts NATS with the contents of TOKEN_FILE in $NATS_TOKEN. The token is quoted because NATS parses variables
# as configuration syntax, in which values such as 0123e5, true and 10k are not strings.
token=$(sed -e 's/^[[:space:]]*//' -e 's/[[:space:]]*$//' -e 's/[\\"]/\\&/g' "$1") || exit 1
if [ -z "$token" ]; then
  echo "$1 contains no token; add one, and pass the same file to the members" >&2
  exit 1
fi
NATS_TOKEN="\"$token\"" exec nats-server -c "$2"
