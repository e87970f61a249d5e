#!/bin/sh
# Writes a site's files from variables, and then runs its arguments.
#
# Whoever can change the settings is the HSMs' admin. So they come with the job's definition, which
# takes the right to run as the job, and not from a secret or a bucket that others can write.
set -eu

# write_pem VARIABLE LABEL FILE: writes a private file, or stops unless the variable has that kind of PEM.
write_pem() {
  if ! printenv "$1" | grep -Eq "^-----BEGIN (RSA |EC )?$2-----[[:space:]]*$"; then
    echo "Mutual TLS needs an unencrypted $2 in PEM format, but $1 has none." >&2
    exit 2
  fi
  (umask 077 && printenv "$1" > "$3")
}

if [ -n "${LOCKSTEP_SETTINGS:-}" ]; then
  export LOCKSTEP_FILE=/scratch/lockstep.yaml
  printf '%s\n' "$LOCKSTEP_SETTINGS" > "$LOCKSTEP_FILE"
fi
# In the image, /opt/cloudhsm/etc/customerCA.crt is a link to this file.
# We assume that CloudHSM CLI accepts several CAs in it, but have never tried that.
if [ -n "${LOCKSTEP_CA_CERTIFICATE:-}" ]; then
  printf '%s\n' "$LOCKSTEP_CA_CERTIFICATE" > /scratch/customerCA.crt
fi
# lockstep uses the files of a client config that names no HSM for all clusters.
if [ -n "${LOCKSTEP_CLIENT_CERTIFICATE+set}${LOCKSTEP_CLIENT_KEY+set}" ]; then
  write_pem LOCKSTEP_CLIENT_CERTIFICATE CERTIFICATE /scratch/client.crt
  write_pem LOCKSTEP_CLIENT_KEY 'PRIVATE KEY' /scratch/client.key
  export LOCKSTEP_CLOUDHSM_CLI_CONFIG=/scratch/mutual-tls.cfg
  # We assume that client_key_hsm_tls_path is the setting for the key, but have never tried it.
  cat > "$LOCKSTEP_CLOUDHSM_CLI_CONFIG" << 'END'
{
  "clusters": [{
    "type": "hsm1",
    "cluster": {
      "hsm_ca_file": "/opt/cloudhsm/etc/customerCA.crt",
      "client_cert_hsm_tls_path": "/scratch/client.crt",
      "client_key_hsm_tls_path": "/scratch/client.key",
      "servers": []
    }
  }]
}
END
fi
unset LOCKSTEP_SETTINGS LOCKSTEP_CA_CERTIFICATE LOCKSTEP_CLIENT_CERTIFICATE LOCKSTEP_CLIENT_KEY
exec "$@"
