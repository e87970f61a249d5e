#!/bin/sh
# Starts CloudHSM CLI with the client config that lockstep has generated for one session.
#
# AWS no longer documents --config, so this script takes that option out of the arguments, and opens
# its file as descriptor 9. In the image, the config that the program reads by default is a link to
# /proc/self/fd/9. Each session thus has its own default config, although the root is read-only.
config=/opt/cloudhsm/etc/host.cfg
previous=
for argument; do
  shift
  if [ "$previous" = --config ]; then
    config=$argument
  elif [ "$argument" != --config ]; then
    set -- "$@" "$argument"
  fi
  previous=$argument
done
exec /opt/cloudhsm/bin/cloudhsm-cli "$@" 9< "$config"
