// Installs and builds whatever is missing or out of date. With --programs, it doesn't compile the
// tests.
import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'

const root = join(import.meta.dirname, '..')
const wanted = process.argv.includes('--programs') ? 'programs' : 'all'

const filesBelow = (folder) =>
  readdirSync(join(root, folder), { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .sort()

const digestOf = (files) => {
  const hash = createHash('sha256')
  for (const file of files) hash.update(file).update('\0').update(readFileSync(file)).update('\0')
  return hash.digest('hex')
}

/**
 * Runs npm unless `folder` was made from the same `inputs`. npm's output is shown only if it fails.
 */
const make = (title, folder, inputs, args, scope) => {
  const stamp = join(root, folder, '.ready')
  const digest = digestOf(inputs)
  const made = existsSync(stamp) ? readFileSync(stamp, 'utf8') : null
  if (made === `${scope} ${digest}` || made === `all ${digest}`) return
  console.error(`${title}...`)
  const { status, stdout, stderr, error } = spawnSync('npm', args, {
    cwd: root,
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  })
  if (status !== 0) {
    console.error(`${error?.message ?? stdout + stderr}\nError: npm ${args.join(' ')} failed`)
    process.exit(1)
  }
  writeFileSync(stamp, `${scope} ${digest}`)
}

const [lock, ...settings] = [
  'package-lock.json',
  'package.json',
  'tsconfig.json',
  'scripts/build.mjs',
].map((file) => join(root, file))
// --include=dev overrides NODE_ENV=production.
const install = ['ci', '--include=dev', '--prefer-offline', '--no-audit', '--no-fund']
const build = ['run', '--silent', wanted === 'all' ? 'build' : 'build:programs']
const sources = [lock, ...settings, ...filesBelow('src'), ...filesBelow('test')]

make('Installing packages', 'node_modules', [lock], install, 'all')
make('Building', 'dist', sources, build, wanted)
