// Checks that imports point one way, as part of `npm run lint`. Run it in the project's root.
//
// Biome finds cycles between files, but not between folders. dependency-cruiser 17 misses a cycle
// between a folder and its subfolder, and one that enters and leaves through different subfolders.

import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/**
 * The folders of `src`, from the top down. A folder may import only from the rows below its own.
 * docs/architecture.md has the same layers as a picture.
 */
const LAYERS = [
  ['commands'],
  ['cli'],
  ['selftest'],
  ['dr'],
  [
    'check',
    'config-generation',
    'doctor',
    'init',
    'key-sync',
    'password-delivery',
    'rotation',
    'status',
    'users',
  ],
  ['discovery', 'next-step'],
  ['family'],
  ['aws', 'hsm'],
  ['core'],
]

/** Matches the path in each form of a relative import or export, as Biome formats it. */
const RELATIVE_IMPORT = /\b(?:from|import)[\s(]+'(\.[^']+)'/g

const imports = ['src', 'test'].flatMap(readImports)
const problems = [...imports.flatMap(checkLayers), ...findCycles(imports).map(describeCycle)]
for (const problem of problems) console.error(problem)
if (problems.length > 0) process.exitCode = 1

/** Reads the imports of all TypeScript files below a folder, each as the paths `from` and `to`. */
function readImports(root) {
  const names = readdirSync(root, { recursive: true }).filter((name) => name.endsWith('.ts'))
  return names.toSorted().flatMap((name) => {
    const from = join(root, name)
    const matches = [...readFileSync(from, 'utf8').matchAll(RELATIVE_IMPORT)]
    return matches.map(([, path]) => ({ from, to: join(dirname(from), path) }))
  })
}

/**
 * Returns a complaint if an import in `src` doesn't lead to a lower layer. The simulator is in no
 * layer, so it can neither import lockstep's code nor be imported by it.
 */
function checkLayers({ from, to }) {
  const [importer, imported] = [from, to].map((path) => path.split('/').slice(0, 2).join('/'))
  if (!from.startsWith('src/') || importer === imported) return []
  const stray = [importer, imported].find((folder) => layerOf(folder) === -1)
  if (stray)
    return `${from} imports ${to}, but ${stray} isn't in LAYERS in scripts/check-imports.mjs.`
  if (layerOf(importer) < layerOf(imported)) return []
  return `${from} imports ${to}, but ${imported} isn't below ${importer}. Move the shared code down.`
}

function layerOf(folder) {
  return LAYERS.findIndex((layer) => layer.some((name) => folder === `src/${name}`))
}

/** Returns the cycles between folders, each as a list of the imports that form it. */
function findCycles(imports) {
  const graph = new Map()
  for (const edge of imports) {
    const [from, to] = divergingFolders(edge)
    if (from !== to) graph.set(from, (graph.get(from) ?? new Map()).set(to, edge))
  }

  // This is a depth-first search. A folder that is already on the trail closes a cycle.
  const cycles = []
  const visited = new Set()
  function visit(folder, trail) {
    const start = trail.findIndex((step) => step.folder === folder)
    if (start !== -1) cycles.push(trail.slice(start).map(({ edge }) => edge))
    if (visited.has(folder)) return
    visited.add(folder)
    for (const [next, edge] of graph.get(folder) ?? []) visit(next, [...trail, { folder, edge }])
  }
  for (const folder of graph.keys()) visit(folder, [])
  return cycles
}

/**
 * Returns the two folders at which an import's paths part: `a/b` and `a/c` for `a/b/x/1.ts` and
 * `a/c/2.js`. The files directly in `a` count as one more subfolder, `a/*`.
 */
function divergingFolders({ from, to }) {
  const paths = [from, to].map((file) => [...dirname(file).split('/'), '*'])
  const depth = paths[0].findIndex((name, index) => name !== paths[1][index])
  return paths.map((path) => path.slice(0, depth + 1).join('/'))
}

function describeCycle(cycle) {
  const lines = cycle.map(({ from, to }) => `  ${from} imports ${to}`)
  return ['These imports form a cycle between folders:', ...lines].join('\n')
}
