# What you type on a new host after npm install -g. The simulator then checks every HSM.
set -eu
cd "$HOME"
lockstep-sim start --dir sim > sim.log &
trap 'kill $!; wait' EXIT
eval "$(lockstep-sim env --dir sim --wait)"
export ADMIN=TEST-officer-1 OLD=TEST-old-1 NEW=TEST-new-1 LOCKSTEP_STORE_PASSPHRASE=TEST-passphrase-1

cat > lockstep.yaml << 'END'
version: 1
families:
  payments:
    source: us-east-1/cluster-aaaaaaaaaaa
    destination: [eu-west-1/cluster-bbbbbbbbbbb]
    user: [CU:app_crypto]
    admin: admin
    admin-password: env:ADMIN
    current-password: env:OLD
    new-password: env:NEW
    store: file:passwords.age
END

lockstep rotate start payments --yes

lockstep-sim check --dir sim --user CU:app_crypto --password env:NEW
lockstep autocomplete script bash | grep -q LOCKSTEP_AC_BASH_SETUP_PATH
