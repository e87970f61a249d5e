// Packs the build into a tarball that installs without a registry, and prints its path. Usage:
// tarball.mjs [FOLDER] The tarball has its own package.json: all dependencies are in the bundle,
// except for the native one, which is included.
import { execFileSync } from 'node:child_process'
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'

const PTY = '@lydell/node-pty'
const NATIVE = [PTY, `${PTY}-linux-x64`, `${PTY}-linux-arm64`]

const root = join(import.meta.dirname, '..')
const temp = mkdtempSync(join(tmpdir(), 'lockstep-pack-'))
const stage = join(temp, 'package')

const readJson = (...path) => JSON.parse(readFileSync(join(...path), 'utf8'))
const writeJson = (file, value) =>
  writeFileSync(join(stage, file), `${JSON.stringify(value, null, 2)}\n`)

const npmPack = (spec, folder) => {
  const args = ['pack', spec, '--json', '--prefer-offline', '--pack-destination', folder]
  const [{ filename, integrity }] = JSON.parse(execFileSync('npm', args, { cwd: root }))
  return { file: join(folder, filename), integrity }
}

/** Fetches the locked version, because node_modules only has the binary for this machine. */
const stageNative = (name) => {
  const locked = readJson(root, 'package-lock.json').packages[`node_modules/${name}`]
  const { file, integrity } = npmPack(`${name}@${locked.version}`, temp)
  if (integrity !== locked.integrity)
    throw new Error(`${name} doesn't match its hash in package-lock.json`)
  const folder = join(stage, 'node_modules', name)
  mkdirSync(folder, { recursive: true })
  execFileSync('tar', ['-xzf', file, '-C', folder, '--strip-components=1'])
  return folder
}

/** Each license text once, below the packages that use it. */
const licensesOf = (packages) => {
  const texts = new Map()
  for (const { name, version, license, folder } of packages) {
    const file = readdirSync(folder).find((entry) => /^licen[cs]e/i.test(entry))
    const text = file === undefined ? license : readFileSync(join(folder, file), 'utf8').trim()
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

try {
  const {
    private: _,
    files,
    scripts,
    dependencies,
    devDependencies,
    overrides,
    ...manifest
  } = readJson(root, 'package.json')
  for (const file of files) cpSync(join(root, file), join(stage, file), { recursive: true })
  writeJson('package.json', {
    ...manifest,
    dependencies: { [PTY]: dependencies[PTY] },
    bundleDependencies: [PTY],
  })

  const folders = [
    ...readJson(root, 'dist/bundled.json').map((path) => join(root, path)),
    ...NATIVE.map(stageNative),
  ]
  const copies = folders.map((folder) => ({ ...readJson(folder, 'package.json'), folder }))
  const packages = [...new Map(copies.map((copy) => [purlOf(copy), copy])).values()]
  writeFileSync(join(stage, 'licenses.txt'), licensesOf(packages))
  writeJson('bom.cdx.json', {
    bomFormat: 'CycloneDX',
    specVersion: '1.5',
    version: 1,
    metadata: { component: componentOf('application', manifest) },
    components: packages.map((bundled) => componentOf('library', bundled)),
  })
  process.stdout.write(`${npmPack(stage, resolve(process.argv[2] ?? '.')).file}\n`)
} finally {
  rmSync(temp, { recursive: true, force: true })
}
