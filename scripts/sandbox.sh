#!/usr/bin/env bash
# npm run sandbox [FLEET]: opens a shell in which lockstep talks to the simulator.
set -euo pipefail
if [[ $# -gt 1 || ${1:-} == -* ]]; then
  echo 'Usage: npm run sandbox [FLEET]' >&2
  echo 'FLEET is a file, or a sample such as drill. src/simulator/README.md lists them.' >&2
  exit 2
fi
fleet=${1:-first-rotation}
scripts=$(realpath "$(dirname "$0")")
# npm has moved to the clone's root, but a fleet's path starts where the user typed it.
cd "${INIT_CWD:-.}"
source "$scripts/enter-sandbox.sh" "$fleet"

cat << END
In this shell, AWS and its HSMs are simulated. To leave it, type "exit".

Fleet   $fleet
Admin   admin, whose password is TEST-officer-1 in every sample fleet
Folder  $PWD, which is deleted when you leave

Next: find the clusters and their clones
  lockstep clusters list

END

# It's always Bash, without startup files, since those could bring the user's credentials back.
PS1='(sandbox) $ ' HISTFILE='' bash --norc
