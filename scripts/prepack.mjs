// Adds what only the package needs to a build: the library's types, the native code for each
// platform, the licenses and the bill of materials. `npm pack` runs it, and prints to stdout
// itself.
import { execFileSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'

const NATIVE = ['@lydell/node-pty-linux-x64', '@lydell/node-pty-linux-arm64']

const root = join(import.meta.dirname, '..')
const readJson = (...path) => JSON.parse(readFileSync(join(root, ...path), 'utf8'))
const run = (program, args) => execFileSync(program, args, { cwd: root, encoding: 'utf8' })
const locked = readJson('package-lock.json').packages

/** npm installs only the binary for this machine, and packs only what is installed. */
const fetchNative = (name) => {
  const folder = join(root, 'node_modules', name)
  if (existsSync(folder)) return
  const { version, integrity } = locked[`node_modules/${name}`]
  const temp = mkdtempSync(join(tmpdir(), 'lockstep-pack-'))
  try {
    // The flags of the outer `npm pack` are inherited, unless they're repeated here.
    const flags = ['--json', '--prefer-offline', '--no-dry-run', '--pack-destination', temp]
    const [packed] = JSON.parse(run('npm', ['pack', `${name}@${version}`, ...flags]))
    if (packed.integrity !== integrity) {
      throw new Error(`${name} doesn't match its hash in package-lock.json`)
    }
    mkdirSync(folder, { recursive: true })
    run('tar', ['-xzf', join(temp, packed.filename), '-C', folder, '--strip-components=1'])
  } finally {
    rmSync(temp, { recursive: true, force: true })
  }
}

/**
 * Writes the declarations of src/index.ts to dist/types. Those of bundled packages that they refer
 * to go to dist/types/node_modules, because the library's users don't have these packages.
 * @returns the folders of those packages
 */
const writeTypes = () => {
  const tsc = (...args) => run(join(root, 'node_modules/.bin/tsc'), args)
  rmSync(join(root, 'dist/types'), { recursive: true, force: true })
  tsc('-p', 'tsconfig.types.json')
  const options = ['--ignoreConfig', '--listFilesOnly', '--module', 'node16', '--types', '']
  const files = tsc(...options, 'dist/types/index.d.ts')
    .split('\n')
    .map((file) => relative(root, file))
    .filter((file) => /^node_modules\/(?!@types\/node\/|undici-types\/|@?typescript\/)/.test(file))
  const folders = new Set(files.map((file) => /^.*node_modules\/(@[^/]+\/)?[^/]+/.exec(file)[0]))
  for (const file of [...files, ...[...folders].map((folder) => `${folder}/package.json`)]) {
    cpSync(join(root, file), join(root, 'dist/types', file))
  }
  return folders
}

/** The folders of `bundleDependencies`, and of what they depend on. */
const installedFolders = () =>
  Object.keys(locked).filter((folder) => locked[folder].inBundle && existsSync(join(root, folder)))

/** Each license text once, below the packages that use it. */
const licensesOf = (packages) => {
  const texts = new Map()
  for (const { name, version, license, folder } of packages) {
    const file = readdirSync(join(root, folder)).find((entry) => /^licen[cs]e/i.test(entry))
    const text =
      file === undefined ? license : readFileSync(join(root, folder, file), 'utf8').trim()
    texts.set(text, [...(texts.get(text) ?? []), `${name} ${version}: ${license}`])
  }
  return [...texts]
    .map(([text, names]) => `${names.join('\n')}\n\n${text}\n`)
    .join(`\n${'-'.repeat(80)}\n`)
}

const purlOf = ({ name, version }) => `pkg:npm/${name.replace('@', '%40')}@${version}`

const componentOf = (type, { name, version, license }) => ({
  type,
  name,
  version,
  purl: purlOf({ name, version }),
  licenses: [{ expression: license }],
})

for (const name of NATIVE) fetchNative(name)
const folders = [...readJson('dist/bundled.json'), ...installedFolders(), ...writeTypes()]
const copies = folders.map((folder) => ({ ...readJson(folder, 'package.json'), folder }))
const packages = [...new Map(copies.map((copy) => [purlOf(copy), copy])).values()]
const bill = {
  bomFormat: 'CycloneDX',
  specVersion: '1.5',
  version: 1,
  metadata: { component: componentOf('application', readJson('package.json')) },
  components: packages.map((bundled) => componentOf('library', bundled)),
}
writeFileSync(join(root, 'licenses.txt'), licensesOf(packages))
writeFileSync(join(root, 'bom.cdx.json'), `${JSON.stringify(bill, null, 2)}\n`)
