const { existsSync } = require('node:fs')
const { join } = require('node:path')

// Bundled CommonJS packages need it to load Node's own modules.
globalThis.require = require

const ROOT = join(__dirname, '..')
const isThere = (path) => existsSync(join(ROOT, path))

/**
 * Returns the path of a built program. Exits with advice if the clone isn't installed and built
 * yet.
 * @param path below dist/app
 */
exports.built = (path) => {
  const isInstalled = !isThere('src') || isThere('node_modules')
  if (isInstalled && isThere(`dist/app/${path}`)) return join(ROOT, 'dist/app', path)
  process.stderr.write("lockstep isn't built yet. In its folder, run:\n  npm start\n")
  process.exit(1)
}
