#!/usr/bin/env bash
# Fails unless a program can be run from the temporary folder, which a hardened host may forbid.
set -euo pipefail
program=$(mktemp 2> /dev/null) &&
  trap 'rm -f "$program"' EXIT &&
  echo '#!/bin/sh' > "$program" && chmod u+x "$program" && "$program" 2> /dev/null && exit

cat >&2 << END
lockstep's simulator and tests run programs from the temporary folder, but nothing can be run from ${TMPDIR:-/tmp}.

Next: choose a folder that allows programs, such as this one, and try again
  mkdir -p ~/tmp && export TMPDIR=~/tmp
END
# This exit code says that an error came before any change.
exit 3
