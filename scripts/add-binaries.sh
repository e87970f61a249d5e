#!/bin/sh
# Installs node-pty's binaries for both processors, for `npm pack`. npm packs only what is installed,
# and needs --force to install a package for another processor.
set -eu
version=$(node --print "require('./package.json').dependencies['@lydell/node-pty']")
npm install --no-save --force --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error \
  "@lydell/node-pty-linux-x64@$version" "@lydell/node-pty-linux-arm64@$version" >&2
