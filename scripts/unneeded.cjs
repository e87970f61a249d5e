// Replaces packages that oclif loads but the bundle doesn't need: tinyglobby (oclif.manifest.json
// lists the commands), typescript (they are compiled), wsl-utils, and those for oclif's help,
// version check and plugins.
exports.glob = () => {
  throw new Error('oclif.manifest.json is missing')
}
exports.isWsl = false
