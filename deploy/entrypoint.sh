#!/bin/sh
set -eu

# ECS passes a secret only in a variable, and CloudHSM CLI reads its key for mTLS only from a file.
if [ -n "${HSM_CLIENT_KEY:-}" ]; then
  (umask 077 && printf '%s\n' "$HSM_CLIENT_KEY" > /etc/lockstep/mtls/client.key)
  unset HSM_CLIENT_KEY
fi

# tini reaps orphans, and passes SIGTERM to lockstep alone. lockstep finishes the current command and pauses.
exec tini -- lockstep "$@"
