import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { cpSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { type ProgramExit, spawnProgram } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'
import { tempFolders } from '../harness/temp-folder.js'

const newFolder = tempFolders()
const VERSION = '1.0.0'
const PTY = '@lydell/node-pty'
const BINARIES = [`${PTY}-linux-x64`, `${PTY}-linux-arm64`]
const MANIFESTS = [
  { name: PTY, optionalDependencies: Object.fromEntries(BINARIES.map((name) => [name, VERSION])) },
  ...['x64', 'arm64'].map((cpu) => ({ name: `${PTY}-linux-${cpu}`, cpu: [cpu] })),
].map((manifest) => ({ ...manifest, version: VERSION }))
const NAMES = MANIFESTS.map(({ name }) => name)

test('the package has the pinned files for both processors, whatever was installed', async () => {
  const { exitCode, out } = await pack()
  expect(exitCode).toBe(0)
  for (const name of NAMES) {
    const path = `package/node_modules/${name}/content`
    const args = ['-xzOf', join(out, `cloudhsm-lockstep-${VERSION}.tgz`), path]
    expect(execFileSync('tar', args, { encoding: 'utf8' })).toBe('pinned')
  }
})

test.each(NAMES)('nothing is packed if the registry has other bytes for %s', async (swapped) => {
  const { exitCode, stderr, out } = await pack(swapped)
  expect(stderr).toContain('checksum')
  expect(exitCode).not.toBe(0)
  expect(readdirSync(out)).toEqual([])
})

/** Runs the real scripts in a tiny project, with a registry that may have swapped a package. */
async function pack(swapped?: string): Promise<ProgramExit & { out: string }> {
  const served = new Map<string, Buffer>()
  const locked: Record<string, object> = {}
  for (const manifest of MANIFESTS) {
    const { name } = manifest
    const pinned = await tarball(manifest, 'pinned')
    served.set(name, name === swapped ? await tarball(manifest, 'swapped') : pinned)
    const entry = { integrity: checksum(pinned), inBundle: true, optional: name !== PTY }
    locked[`node_modules/${name}`] = { ...manifest, ...entry }
  }
  const cwd = await createProject(locked)
  const out = await newFolder()
  await using registry = await startRegistry(served)
  const env = {
    HOME: await newFolder(),
    npm_config_registry: registry.url,
    npm_config_fetch_retries: '0',
    npm_config_update_notifier: 'false',
    // A careful maintainer has this setting, and it mustn't turn the checks off.
    npm_config_ignore_scripts: 'true',
  }
  return { ...(await spawnProgram('scripts/pack-release.sh', [out], { cwd, env }).ended), out }
}

/** Creates a project whose node_modules looks up to date, but has been changed. */
async function createProject(locked: Record<string, object>): Promise<string> {
  const folder = await newFolder()
  for (const path of ['bin', 'scripts']) {
    cpSync(projectPath(path), join(folder, path), { recursive: true })
  }
  const real = JSON.parse(readFileSync(projectPath('package.json'), 'utf8'))
  const root = { name: real.name, version: VERSION, dependencies: { [PTY]: VERSION } }
  writeJson(join(folder, 'package.json'), {
    ...root,
    type: real.type,
    engines: real.engines,
    bundleDependencies: real.bundleDependencies,
    scripts: { ...real.scripts, build: 'true' },
  })
  const packages = { '': root, ...locked }
  writeJson(join(folder, 'package-lock.json'), { lockfileVersion: 3, packages })
  for (const manifest of MANIFESTS) {
    writePackage(join(folder, 'node_modules', manifest.name), manifest, 'changed')
  }
  writeJson(join(folder, 'node_modules/.package-lock.json'), { packages: locked })
  // A node_modules that is newer than the lockfile is good enough for `npm test`.
  utimesSync(join(folder, 'package-lock.json'), 0, 0)
  return folder
}

/** Starts a registry that vouches for whatever bytes it serves. */
async function startRegistry(
  served: ReadonlyMap<string, Buffer>,
): Promise<AsyncDisposable & { url: string }> {
  const server = createServer((request, response) => {
    const path = decodeURIComponent(request.url ?? '').slice(1)
    const [name = '', file] = path.split('/-/')
    const bytes = served.get(name)
    if (bytes === undefined) return response.writeHead(404).end()
    if (file !== undefined) return response.end(bytes)
    const manifest = MANIFESTS.find((candidate) => candidate.name === name)
    const dist = { integrity: checksum(bytes), tarball: `${url}/${name}/-/package.tgz` }
    return response.end(JSON.stringify({ name, versions: { [VERSION]: { ...manifest, dist } } }))
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  return {
    url,
    async [Symbol.asyncDispose]() {
      await once(server.close(), 'close')
    },
  }
}

async function tarball(manifest: object, content: string): Promise<Buffer> {
  const cwd = await newFolder()
  writePackage(join(cwd, 'package'), manifest, content)
  return execFileSync('tar', ['-cz', 'package'], { cwd })
}

function writePackage(folder: string, manifest: object, content: string): void {
  mkdirSync(folder, { recursive: true })
  writeJson(join(folder, 'package.json'), manifest)
  writeFileSync(join(folder, 'content'), content)
}

function writeJson(path: string, value: object): void {
  writeFileSync(path, JSON.stringify(value))
}

function checksum(bytes: Buffer): string {
  return `sha512-${createHash('sha512').update(bytes).digest('base64')}`
}
