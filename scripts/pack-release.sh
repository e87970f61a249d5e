#!/bin/sh
# scripts/pack-release.sh FOLDER: writes the package, its SBOM and their checksums into that folder.
set -eu
mkdir -p "${1:?name a folder}"
out=$(realpath "$1")
cd "$(dirname "$0")/.."
name=cloudhsm-lockstep-$(node --print "require('./package.json').version")
# "prepack" installs from the lockfile again, whatever node_modules has, and then builds. With
# ignore-scripts in an .npmrc, npm would skip that, and pack what it finds.
npm pack --ignore-scripts=false --loglevel=warn --pack-destination "$out"

# The SBOM is made from the unpacked package. In the clone, `npm sbom --omit=dev` leaves out every
# dependency that a development tool uses too.
unpacked=$(mktemp -d)
trap 'rm -rf "$unpacked"' EXIT
# npm names the SBOM's subject after its folder.
mkdir "$unpacked/cloudhsm-lockstep"
cd "$unpacked/cloudhsm-lockstep"
tar --extract --gzip --strip-components=1 --file "$out/$name.tgz"
# Otherwise npm stops, because these aren't installed.
npm pkg delete devDependencies
npm sbom --sbom-format=cyclonedx --sbom-type=application > "$out/$name.cdx.json"

cd "$out"
sha256sum "$name.tgz" "$name.cdx.json" > SHA256SUMS
