#!/bin/sh
# deploy/secure.yml of release 0.7.0 runs this path in the image.
exec conclavectl compose stack-certs
