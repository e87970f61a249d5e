#!/bin/sh
# Puts node-pty's binaries for both processors into node_modules, for `npm pack`.
# `npm ci` installs only this processor's. `npm install` could add the other, but it would take the
# checksum from the registry, so this script compares each download with the lockfile itself.
set -eu
downloads=$(mktemp -d)
trap 'rm -rf "$downloads"' EXIT

# pinned NAME FIELD: prints a field of a package's entry in the lockfile.
pinned() {
  node --print "require('./package-lock.json').packages['node_modules/$1'].$2"
}

# checksum FILE: prints a file's checksum in the lockfile's format.
checksum() {
  node --print "'sha512-' + crypto.createHash('sha512').update(fs.readFileSync(0)).digest('base64')" < "$1"
}

for name in @lydell/node-pty-linux-x64 @lydell/node-pty-linux-arm64; do
  # This only downloads. It would inherit --dry-run and --json from the `npm pack` that called it.
  file=$(npm pack --dry-run=false --json=false --ignore-scripts --loglevel=error \
    --pack-destination "$downloads" "$name@$(pinned "$name" version)")
  if [ "$(checksum "$downloads/$file")" != "$(pinned "$name" integrity)" ]; then
    echo "The registry's $name doesn't have the checksum in package-lock.json." >&2
    exit 1
  fi
  rm -rf "node_modules/$name"
  mkdir -p "node_modules/$name"
  tar --extract --gzip --no-same-owner --strip-components=1 --file "$downloads/$file" \
    --directory "node_modules/$name"
done
