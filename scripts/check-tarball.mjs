// Packs the package, installs it offline under a new prefix, checks its bill of materials and its
// library, and rotates a user with a new HOME and PATH. If bubblewrap is available, the rotation
// runs in an empty root without a network.
import { spawnSync } from 'node:child_process'
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { delimiter, dirname, join } from 'node:path'
import { JsonStrictValidator } from '@cyclonedx/cyclonedx-library/Validation'

// Older versions have known "high" or "critical" advisories. The list is kept by hand and may be
// incomplete: the registry used for development had no answer to `npm audit`. If yours does, also
// run `npm audit --omit=dev`.
const LEAST_VERSIONS = {
  'ansi-regex': '5.0.1', // CVE-2021-3807
  debug: '4.4.3', // CVE-2025-59144
  ejs: '3.1.7', // CVE-2022-29078
  'fast-xml-parser': '5.10.1', // CVE-2026-73569; older AWS SDK clients depend on it
  minimatch: '10.2.3', // CVE-2026-27903
  'minimatch@5': '5.1.8', // The same fix, in the version that the completion plugin brings
  semver: '7.5.2', // CVE-2022-25883
  yaml: '2.2.2', // CVE-2023-2251
}

const root = join(import.meta.dirname, '..')
const folder = realpathSync(mkdtempSync(join(tmpdir(), 'lockstep-host-')))
// These characters break a program that takes its own path for a URL.
const prefix = join(folder, 'pre fix #1 100%')
const home = join(folder, 'home')

class Failed extends Error {}

const run = (what, program, args, { env = process.env, cwd = root } = {}) => {
  const from = Date.now()
  const ended = spawnSync(program, args, { cwd, env, encoding: 'utf8' })
  if (ended.status !== 0) {
    throw new Failed(
      `${what} ended with ${ended.status ?? ended.error?.message}:\n${ended.stdout}${ended.stderr}`,
    )
  }
  process.stdout.write(`${what}: ${((Date.now() - from) / 1000).toFixed(1)} s\n`)
  return ended.stdout
}

/** A root with nothing but the programs of the system, Node and the new package. */
const emptyRoot = () => {
  const links = ['bin', 'lib', 'lib64'].filter((name) => existsSync(`/usr/${name}`))
  const node = dirname(dirname(realpathSync(process.execPath)))
  return [
    ...'--unshare-all --die-with-parent --proc /proc --dev /dev --tmpfs /tmp --ro-bind /usr /usr'.split(
      ' ',
    ),
    ...links.flatMap((name) => ['--symlink', `usr/${name}`, `/${name}`]),
    ...['--ro-bind', node, node, '--ro-bind', prefix, prefix, '--bind', home, home],
    ...['--ro-bind', join(root, 'scripts/fresh-host.sh'), '/fresh-host.sh', '--'],
  ]
}

const checkBill = async (text) => {
  const { specVersion, components } = JSON.parse(text)
  const errors = await new JsonStrictValidator(specVersion).validate(text)
  if (errors !== null)
    throw new Failed(`the bill of materials isn't valid CycloneDX: ${JSON.stringify(errors)}`)
  if (new Set(components.map(({ purl }) => purl)).size < components.length) {
    throw new Failed('the bill of materials lists a package twice')
  }
  for (const { name, version } of components) {
    const least =
      LEAST_VERSIONS[`${name}@${version.split('.')[0]}`] ?? LEAST_VERSIONS[name] ?? version
    if (version.localeCompare(least, 'en', { numeric: true }) < 0) {
      throw new Failed(`${name} ${version} has a known advisory: use ${least} or newer`)
    }
  }
  process.stdout.write(
    `bill of materials: valid, ${components.length} packages, none below its least version\n`,
  )
}

const CONSUMER = `
import { type Host, type RotationList, openFamily, parseSettings } from 'cloudhsm-lockstep'

const host: Host = { env: { LOCKSTEP_STORE_PASSPHRASE: 'TEST-passphrase-1' } }
const settings = parseSettings({ user: 'CU:app', every: '90d', store: 'file:new.age' })
const family = openFamily(settings, host)
const list: RotationList = await family.listRotations()
console.log(Array.isArray(list.rotations))

// @ts-expect-error Without the types of the bundled packages, this would compile.
export const wrong = async (): Promise<number> => (await family.plan()).preview!.plan.utility
`

/** Compiles and runs a program that has nothing but the installed package and Node's types. */
const checkLibrary = () => {
  const cwd = join(prefix, 'lib')
  for (const name of ['@types/node', 'undici-types']) {
    cpSync(join(root, 'node_modules', name), join(cwd, 'node_modules', name), { recursive: true })
  }
  writeFileSync(join(cwd, 'consumer.mts'), CONSUMER)
  const options = '--strict --module node16 --target es2022 --types node consumer.mts'.split(' ')
  run('compile a user of the library', join(root, 'node_modules/.bin/tsc'), options, { cwd })
  const printed = run('run it', process.execPath, ['consumer.mjs'], { cwd })
  if (printed !== 'true\n') throw new Failed(`the user of the library printed ${printed}`)
}

const check = async () => {
  mkdirSync(home)
  const packed = run('pack', 'npm', ['pack', '--json', '--pack-destination', folder])
  const tarball = join(folder, JSON.parse(packed)[0].filename)
  const install = [
    'install',
    '--global',
    '--offline',
    '--cache',
    join(folder, 'cache'),
    '--prefix',
    prefix,
    tarball,
  ]
  run('install offline with an empty cache', 'npm', install)
  const installed = join(prefix, 'lib/node_modules/cloudhsm-lockstep')
  for (const cpu of ['x64', 'arm64']) {
    const binary = `node_modules/@lydell/node-pty-linux-${cpu}/pty.node`
    if (!existsSync(join(installed, binary))) throw new Failed(`${binary} is missing`)
  }
  await checkBill(readFileSync(join(installed, 'bom.cdx.json'), 'utf8'))
  checkLibrary()

  const path = [join(prefix, 'bin'), dirname(process.execPath), '/usr/bin', '/bin'].join(delimiter)
  const env = { HOME: home, PATH: path, LANG: 'C.UTF-8' }
  const isolated = spawnSync('bwrap', [...emptyRoot(), 'true'], { env }).status === 0
  const [program, args] = isolated
    ? ['bwrap', [...emptyRoot(), 'sh', '/fresh-host.sh']]
    : ['sh', [join(root, 'scripts/fresh-host.sh')]]
  run(`a rotation on a fresh host${isolated ? ' with an empty root' : ''}`, program, args, { env })
}

try {
  await check()
} catch (error) {
  if (!(error instanceof Failed)) throw error
  process.stderr.write(`${error.message}\n`)
  process.exitCode = 1
} finally {
  rmSync(folder, { recursive: true, force: true })
}
