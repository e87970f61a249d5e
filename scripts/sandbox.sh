# For the demo and the README's picture: `source scripts/sandbox.sh` moves the shell to a temporary
# folder, and points it at the README's simulator. Both are gone when the shell exits.
# PACKAGE can name an installed package to run instead of this clone.
package=$(realpath "${PACKAGE:-$(dirname "${BASH_SOURCE[0]}")/..}")
folder=$(mktemp -d)
trap 'kill $(jobs -p) 2> /dev/null || true; wait; rm -rf "$folder"' EXIT
cd "$folder"
ln -s "$package/bin/run.js" lockstep
ln -s "$package/bin/lockstep-sim.js" lockstep-sim
PATH=$folder:$PATH

# Your own settings could point lockstep at real clusters.
unset "${!AWS_@}" "${!LOCKSTEP_@}"
export AWS_CONFIG_FILE=/dev/null
lockstep-sim start --fleet first-rotation --dir sim > /dev/null &
variables=$(lockstep-sim env --dir sim --wait)
eval "$variables"
