#!/usr/bin/env bash
# npm start: the three jobs of lockstep, on the simulator. It stops if a command fails.
set -euo pipefail
source "$(dirname "$0")/sandbox.sh"

say() { printf '\n# %s\n' "$1"; }
# Shows a command as if it had been typed, and runs it.
run() { echo "\$ $1"; eval "$1"; }

say '1. Find the clones, and call them "payments". AWS and its HSMs are simulated.'
run 'lockstep init payments --user app_crypto --secret hsm/payments --yes'
cat >> lockstep.yaml << 'END'
    before-change: echo "Here you would stop the applications."
    after-change: echo "Here you would start them."
END

say '2. Generate their merged client config.'
run 'lockstep config generate payments --out cloudhsm_mgmt_util.cfg'

say '3. Rotate, one Region at a time: changePswd on one HSM, then syncUser to the others.'
export ADMIN_PASSWORD=TEST-officer-1
run 'lockstep rotate start payments --yes --admin-password env:ADMIN_PASSWORD'

say "4. Lose the source's Region, and fail over."
run 'lockstep-sim fault --dir sim region-lost --region us-east-1 > /dev/null'
run 'lockstep dr failover payments --lost us-east-1 --yes'

say '5. The Region is back. Fail back.'
run 'lockstep-sim fault --dir sim region-lost --region us-east-1 --off > /dev/null'
run 'lockstep dr failback payments --yes'

say 'To try it yourself, see docs/tutorial.md.'
