// Builds the programs: bundles src into dist/app, because loading hundreds of small files takes
// longer than most commands do. It needs no development dependency. Tests are compiled by tsc (`npm
// run build` does both).
import { readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { Plugin } from '@oclif/core'
import { build } from 'esbuild'

const root = join(import.meta.dirname, '..')
const write = (path, text) => writeFileSync(join(root, path), text)

const COMMON = {
  absWorkingDir: root,
  bundle: true,
  platform: 'node',
  target: 'node20',
  // Names stay as they are, so that you can read a stack trace.
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'none',
  logLevel: 'warning',
}

/** See unneeded.cjs. */
const UNNEEDED = ['tinyglobby', 'typescript', 'wsl-utils', 'ejs', 'semver', 'minimatch']

/**
 * Files that are loaded by name keep their path below dist/app. The code they share goes to
 * dist/app/shared.
 */
const bundlePrograms = async () => {
  const commands = readdirSync(join(root, 'src/commands'), { recursive: true }).filter((file) =>
    file.endsWith('.ts'),
  )
  const { metafile } = await build({
    ...COMMON,
    entryPoints: [
      'src/cli/start.ts',
      ...commands.map((file) => `src/commands/${file}`),
      ...['cli', 'cmu', 'cloudhsm-cli'].map((name) => `src/simulator/${name}/main.ts`),
    ],
    outdir: 'dist/app',
    outbase: 'src',
    chunkNames: 'shared/[name]-[hash]',
    splitting: true,
    format: 'esm',
    // With ES modules, unused parts of a package are dropped and lazy imports stay lazy.
    mainFields: ['module', 'main'],
    alias: Object.fromEntries(UNNEEDED.map((name) => [name, join(root, 'scripts/unneeded.cjs')])),
    // Native code can't be bundled.
    external: ['@lydell/node-pty'],
    metafile: true,
  })
  // scripts/tarball.mjs makes the bill of materials from this list.
  const folders = Object.keys(metafile.inputs).flatMap(
    (file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [],
  )
  write('dist/bundled.json', JSON.stringify([...new Set(folders)].sort()))
}

/** `--help`, `--version` and completion are answered by CommonJS files, without oclif. */
const bundleQuickAnswers = () =>
  build({
    ...COMMON,
    entryPoints: ['src/cli/quick-answers.ts', 'src/cli/completion/answer.ts'],
    outdir: 'dist/app/cli',
    outExtension: { '.js': '.cjs' },
    format: 'cjs',
  })

/**
 * With a manifest, oclif loads only the command that runs. A test compares this with what `oclif
 * manifest` writes.
 */
const writeManifest = async () => {
  globalThis.require = createRequire(import.meta.url)
  const options = {
    type: 'core',
    ignoreManifest: true,
    errorOnManifestCreate: true,
    respectNoCacheDefault: true,
  }
  const plugin = new Plugin({ root, ...options })
  await plugin.load()
  write('oclif.manifest.json', JSON.stringify(plugin.manifest, null, 2))
}

/** For editors. `families init` copies it next to lockstep.yaml. */
const writeSchema = async () => {
  const outfile = join(root, 'dist/family-schema.js')
  const entryPoints = ['src/cli/families/family-schema.ts']
  await build({ ...COMMON, entryPoints, outfile, format: 'esm', packages: 'external' })
  const { jsonSchema } = await import(pathToFileURL(outfile).href)
  write('docs/lockstep.schema.json', `${JSON.stringify(jsonSchema(), null, 2)}\n`)
}

// Otherwise a command or test whose source was deleted would still run.
rmSync(join(root, 'dist'), { recursive: true, force: true })
await Promise.all([bundlePrograms(), bundleQuickAnswers(), writeSchema()])
await writeManifest()
