#!/bin/sh
# deploy/secure.yml runs this path in the image of every release.
exec conclavectl compose stack-certs
