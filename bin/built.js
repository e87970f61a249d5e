import { existsSync } from 'node:fs'

const inPackage = (path) => new URL(`../${path}`, import.meta.url)

/**
 * Imports a built file. Exits with advice if the clone isn't installed and built yet.
 * @param path below dist/app
 */
export const importBuilt = (path) => {
  const file = inPackage(`dist/app/${path}`)
  if (!existsSync(inPackage('node_modules')) || !existsSync(file)) {
    process.stderr.write("lockstep isn't built yet. In its folder, run:\n  npm start\n")
    process.exit(1)
  }
  // Only DEBUG shows stack traces, and reading the source maps takes time.
  if (process.env.DEBUG) process.setSourceMapsEnabled(true)
  return import(file.href)
}
