#!/bin/sh
# Runs a command of the image as the owner of the working directory, so that its files belong to the operator. It can
# still read the servers' files. `backup rekey` replaces files that the members read, so it runs as their user.
case "$*" in *'backup rekey'*) uid=1000 gid=1000 ;; *) uid=$(stat -c %u .) gid=$(stat -c %g .) ;; esac
exec setpriv --reuid="$uid" --regid="$gid" --clear-groups --securebits=+no_setuid_fixup \
  --inh-caps=+dac_override --ambient-caps=+dac_override "$@"
