#!/usr/bin/env bash
# npm start: the README's tour, without its questions. It stops if a command fails.
set -euo pipefail
source "$(dirname "$0")/enter-sandbox.sh" first-rotation

say() { printf '\n# %s\n' "$1"; }
# Shows a command as if it had been typed, and runs it.
run() { printf '\n$ %s\n' "$1"; eval "$1"; }

say '1. Find the clusters and their clones. AWS and its HSMs are simulated.'
run 'lockstep clusters list'

say '2. Generate one client config for all of their HSMs.'
run 'lockstep config generate --out merged.cfg'

say '3. Name the clones "payments", and rotate with syncUser, Region by Region.'
run 'lockstep init payments --user app_crypto --secret hsm/payments --yes'
run 'cat >> lockstep.yaml << END
    before-change: echo "Here you would stop the applications."
    after-change: echo "Here you would start them."
END'
export ADMIN_PASSWORD=TEST-officer-1
run 'lockstep rotate start payments --yes --admin-password env:ADMIN_PASSWORD'

say '4. Check that applications could log in to every Region.'
run 'lockstep check payments'

say '5. Lose a Region, and fail over.'
run 'lockstep-sim fault region-lost --region us-east-1'
run 'lockstep dr failover payments --lost us-east-1 --yes'

say '6. Bring the Region back, and fail back.'
run 'lockstep-sim fault region-lost --region us-east-1 --off'
run 'lockstep dr failback payments --yes'

say 'That was the demo. To type these commands yourself, run: npm run sandbox'
