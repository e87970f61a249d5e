// Fails if a part of src imports from its own layer or from one above it, or if the files and
// subfolders of any folder import each other in a circle. Imports of types count too.
import { readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'

/** The layers of a folder, from the top down. */
const LAYERS = {
  src: [
    ['commands'],
    ['cli'],
    ['index.ts'],
    ['family'],
    ['dr'],
    ['doctor', 'check'],
    ['report', 'users', 'notifications'],
    ['rotation'],
    ['approvals', 'store', 'locks'],
    ['hsm'],
    ['client-config'],
    ['clusters', 'secrets'],
    ['aws'],
    ['host'],
    ['common'],
  ],
  'src/rotation': [
    ['start.ts', 'resume.ts'],
    ['loop.ts', 'due.ts', 'conclude.ts'],
    ['switch-back.ts', 'remove-record.ts'],
    ['preflight'],
    ['steps'],
    ['passwords', 'admins'],
    ['engine'],
    ['history'],
    ['journal'],
    ['record'],
  ],
}

const root = join(import.meta.dirname, '..')

const readImports = (file) => {
  const text = readFileSync(join(root, file), 'utf8')
  const paths = [...text.matchAll(/(?:from |import ?\(?\s*)'(\.[^']+)\.js'/g)]
  return paths.map(([, path]) => join(dirname(file), `${path}.ts`))
}

/** An import, as the innermost folder that has both files sees it: from one entry to another. */
const arrowOf = (file, imported) => {
  const from = file.split('/')
  const to = imported.split('/')
  const depth = from.findIndex((name, index) => name !== to[index])
  return {
    folder: from.slice(0, depth).join('/'),
    from: from[depth],
    to: to[depth],
    file,
    imported,
  }
}

/** An entry without a layer, such as the simulator, shares no code in either direction. */
const pointsDown = ({ folder, from, to }) => {
  const layerOf = (name) => LAYERS[folder].findIndex((layer) => layer.includes(name))
  return layerOf(from) >= 0 && layerOf(from) < layerOf(to)
}

const isInCircle = ({ folder, from, to }, arrows) => {
  const inFolder = arrows.filter((arrow) => arrow.folder === folder)
  const reached = new Set([to])
  // The loop also visits what it adds.
  for (const name of reached) {
    for (const arrow of inFolder) if (arrow.from === name) reached.add(arrow.to)
  }
  return reached.has(from)
}

const fail = ({ file, imported }, reason) => {
  console.error(`${file} can't import ${imported}: ${reason}`)
  process.exitCode = 1
}

const arrows = readdirSync(join(root, 'src'), { recursive: true })
  .filter((name) => name.endsWith('.ts'))
  .map((name) => join('src', name))
  .flatMap((file) => readImports(file).map((imported) => arrowOf(file, imported)))

for (const arrow of arrows) {
  const { folder, from, to } = arrow
  if (folder in LAYERS) {
    if (!pointsDown(arrow)) fail(arrow, 'see the layers in scripts/check-layers.mjs')
  } else if (isInCircle(arrow, arrows)) {
    fail(arrow, `in ${folder}, ${to} depends on ${from}`)
  }
}
