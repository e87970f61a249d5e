// Compiles to dist/src and dist/test, and bundles the programs into dist/app: loading one of them from hundreds of small
// files takes longer than what it does. Then writes oclif.manifest.json, so that starting one command does not load all of
// them, the page of --help, so that showing it loads none, and the schema of the families file.
import { spawnSync } from 'node:child_process'
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { build } from 'esbuild'

const root = join(import.meta.dirname, '..')

const node = (...args) => {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' })
  if (status === 0) return stdout
  process.stderr.write(`${stdout}${stderr}`)
  process.exit(status ?? 1)
}

const SCHEMA = `import { jsonSchema } from './dist/src/cli/families/family-schema.js'
console.log(JSON.stringify(jsonSchema(), null, 2))`

const commands = () =>
  readdirSync(join(root, 'dist/src/commands'), { withFileTypes: true, recursive: true })
    .filter((entry) => entry.isFile() && entry.name.endsWith('.js'))
    .map((entry) => join(entry.parentPath, entry.name))

/** Every file that is started or looked for by its name keeps its place below dist/app; what they share is beside them. */
const bundle = async () => {
  const programs = [
    'cli/start.js',
    'cli/help/grouped-help.js',
    ...['cli', 'cmu', 'cloudhsm-cli'].map((name) => `simulator/${name}/main.js`),
  ]
  const { metafile } = await build({
    absWorkingDir: root,
    entryPoints: [...programs.map((file) => join(root, 'dist/src', file)), ...commands()],
    outdir: 'dist/app',
    outbase: 'dist/src',
    chunkNames: 'shared/[name]-[hash]',
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20',
    // From a package's ES modules only the used part is included, and what it imports lazily stays lazy.
    mainFields: ['module', 'main'],
    alias: {
      tinyglobby: join(root, 'scripts/unneeded.cjs'),
      typescript: join(root, 'scripts/unneeded.cjs'),
      'wsl-utils': join(root, 'scripts/unneeded.cjs'),
    },
    // Native code is loaded from its own package.
    external: ['@lydell/node-pty'],
    // Names stay as they are, so that a stack trace can be read.
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    metafile: true,
    logLevel: 'warning',
  })
  // What a short answer needs, in one file that is no module.
  await build({
    absWorkingDir: root,
    entryPoints: [join(root, 'dist/src/cli/at-once.js')],
    outfile: 'dist/app/cli/at-once.cjs',
    bundle: true,
    format: 'cjs',
    platform: 'node',
    target: 'node20',
    minifySyntax: true,
    minifyWhitespace: true,
  })
  // scripts/tarball.mjs makes the bill of materials from this list.
  const folders = Object.keys(metafile.inputs).flatMap((file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [])
  writeFileSync(join(root, 'dist/bundled.json'), JSON.stringify([...new Set(folders)].sort()))
}

// A file whose source is gone must not live on as a command or a test.
rmSync(join(root, 'dist'), { recursive: true, force: true })
node('node_modules/typescript/bin/tsc', '-p', 'tsconfig.json')
await bundle()
node('--require', './bin/built.js', 'node_modules/oclif/bin/run.js', 'manifest', '.')

// For editors, and beside every new families file.
const schema = node('--input-type=module', '-e', SCHEMA)
writeFileSync(join(root, 'docs/lockstep.schema.json'), schema)

// The page is made while there is none: then the command framework answers. Its version line belongs to this machine.
const help = node('bin/run.js', '--help')
const version = node('bin/run.js', '--version').trim()
writeFileSync(join(root, 'dist/app/help.txt'), help.replace(version, '{version}'))
