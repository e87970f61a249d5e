// Builds the programs and the library: bundles src into dist/app, because loading hundreds of small
// files takes longer than most commands do. Tests are compiled by tsc (`npm run build` does both).
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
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

/** These stay packages of their own: oclif loads plugins by name, and node-pty is native code. */
const { dependencies } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))

/** Bundled CommonJS packages need `require` to load Node's own modules. */
const REQUIRE = `import { createRequire as __createRequire } from 'node:module';const require = __createRequire(import.meta.url);`

/**
 * Files that are loaded by name keep their path below dist/app. The code they share goes to
 * dist/app/shared.
 */
const bundlePrograms = async () => {
  const { metafile } = await build({
    ...COMMON,
    entryPoints: [
      'src/index.ts',
      'src/commands/**/*.ts',
      'src/cli/hooks/*.ts',
      'src/cli/help/help.ts',
      'src/cli/prepare-oclif.ts',
      ...['cli', 'cmu', 'cloudhsm-cli'].map((name) => `src/simulator/${name}/main.ts`),
    ],
    outdir: 'dist/app',
    outbase: 'src',
    chunkNames: 'shared/[name]-[hash]',
    splitting: true,
    format: 'esm',
    // With ES modules, unused parts of a package are dropped and lazy imports stay lazy.
    mainFields: ['module', 'main'],
    external: Object.keys(dependencies),
    banner: { js: REQUIRE },
    // The SDK warns about its future versions, which a user of this bundle can't install anyway.
    define: { 'process.env.AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED': '"true"' },
    sourcemap: true,
    metafile: true,
  })
  // scripts/prepack.mjs makes the bill of materials from this list.
  const folders = Object.keys(metafile.inputs).flatMap(
    (file) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file) ?? [],
  )
  write('dist/bundled.json', JSON.stringify([...new Set(folders)].sort()))
}

/** Imports a file of src that only the build needs. */
const importSource = async (path) => {
  const outfile = join(root, 'dist/build', `${path}.js`)
  const entryPoints = [`src/${path}.ts`]
  await build({ ...COMMON, entryPoints, outfile, format: 'esm', packages: 'external' })
  return import(pathToFileURL(outfile).href)
}

/** Does what `oclif manifest` does. With it, oclif loads only the command that runs. */
const writeManifest = async () => {
  const options = {
    type: 'core',
    ignoreManifest: true,
    errorOnManifestCreate: true,
    respectNoCacheDefault: true,
  }
  const plugin = new Plugin({ root, ...options })
  await plugin.load()
  write('oclif.manifest.json', JSON.stringify(plugin.manifest, null, 2))
  return plugin.manifest
}

const writeReference = async ({ commands }) => {
  const { commandReference } = await importSource('cli/help/reference')
  write('docs/commands.md', commandReference(Object.values(commands)))
}

const writeErrors = async () => {
  const { errorReference } = await importSource('cli/catalog/reference')
  write('docs/errors.md', errorReference())
}

/** The rest of that page is written by hand. */
const writeFindings = async () => {
  const { withFindings } = await importSource('cli/check/reference')
  write('docs/check.md', withFindings(readFileSync(join(root, 'docs/check.md'), 'utf8')))
}

/** For editors. `families init` copies it next to lockstep.yaml. */
const writeSchema = async ({ commands }) => {
  const { formatJsonSchema } = await importSource('cli/families/json-schema')
  write('docs/lockstep.schema.json', formatJsonSchema(commands['rotate:start'].flags))
}

// Otherwise a command or test whose source was deleted would still run.
rmSync(join(root, 'dist'), { recursive: true, force: true })
await Promise.all([bundlePrograms(), writeErrors(), writeFindings()])
const manifest = await writeManifest()
await Promise.all([writeReference(manifest), writeSchema(manifest)])
