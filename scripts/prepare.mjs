// Builds lockstep when npm installs it from a git URL. npm then runs "prepare" twice in a temporary
// clone: after its own install there, and before it packs. In any other folder, this does nothing.
import { execSync } from 'node:child_process'
import { existsSync, mkdirSync, realpathSync, unlinkSync } from 'node:fs'
import { join } from 'node:path'

const { env } = process
// npm makes that clone in its own cache, under this name on every host.
if (!process.cwd().includes('/_cacache/tmp/git-clone')) process.exit(0)

// npm passes --global on to its install in the clone. That install therefore adds no dependencies,
// and makes the global package a link to the clone, which npm is about to delete.
// Source: npm/cli, issues 4148 and 8440.
const options = {
  stdio: 'inherit',
  env: { ...env, npm_config_global: 'false', npm_config_location: 'project' },
}
execSync('node bin/check-node.js', options)
execSync('npm run --silent install-if-needed', options)
execSync('npm run --silent build-if-needed', options)

// Put back the folder into which npm unpacks. Its install in the clone sets this variable, and
// still needs the link.
const isPacking = !env._PACOTE_NO_PREPARE_
const installed = join(env.npm_config_global_prefix, 'lib/node_modules', env.npm_package_name)
if (isPacking && existsSync(installed) && realpathSync(installed) === process.cwd()) {
  unlinkSync(installed)
  mkdirSync(installed)
}
