// Replaces packages that oclif loads but the bundle doesn't need: tinyglobby (oclif.manifest.json lists the commands),
// typescript (they are compiled) and wsl-utils.
exports.glob = () => {
  throw new Error('oclif.manifest.json is missing')
}
exports.isWsl = false
