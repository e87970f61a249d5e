#!/usr/bin/env bash
# Fails unless a program can be run from the temporary folder, which a hardened host may forbid.
set -euo pipefail

# If the folder is missing or isn't writable, mktemp says so.
if program=$(mktemp); then
  trap 'rm -f "$program"' EXIT
  echo '#!/bin/sh' > "$program"
  chmod u+x "$program"
  if "$program" 2> /dev/null; then exit 0; fi
fi

cat >&2 << END
Nothing can be run from the temporary folder ${TMPDIR:-/tmp}.
lockstep's simulator and tests put their programs there.

Next: choose a folder that allows programs, for example like this, and try again
  mkdir -p ~/tmp && export TMPDIR=~/tmp
END
# This exit code says that an error came before any change.
exit 3
