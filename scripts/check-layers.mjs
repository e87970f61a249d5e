// Fails if a folder of src imports from its own layer or from one above it.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** From the top down. */
const LAYERS = [
  ['commands'],
  ['cli'],
  ['doctor'],
  ['report', 'users', 'notifications'],
  ['rotation'],
  ['approvals', 'store', 'locks'],
  ['hsm'],
  ['client-config'],
  ['clusters', 'secrets'],
  ['aws'],
  ['host'],
  ['common'],
]

const source = join(import.meta.dirname, '../src')
const folderOf = (path) => path.split('/')[0]
const layerOf = (folder) => LAYERS.findIndex((layer) => layer.includes(folder))

/** A folder without a layer, such as the simulator, shares no code in either direction. */
const isAllowed = (from, to) => from === to || (layerOf(from) >= 0 && layerOf(from) < layerOf(to))

for (const file of readdirSync(source, { recursive: true }).filter((name) =>
  name.endsWith('.ts'),
)) {
  for (const [, path] of readFileSync(join(source, file), 'utf8').matchAll(
    /(?:from |import\(\s*)'(\.[^']+)'/g,
  )) {
    const imported = join(dirname(file), path)
    if (isAllowed(folderOf(file), folderOf(imported))) continue
    console.error(
      `src/${file} can't import src/${imported}: see the layers in scripts/check-layers.mjs`,
    )
    process.exitCode = 1
  }
}
