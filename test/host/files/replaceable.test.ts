import { execFileSync } from 'node:child_process'
import { mkdir, stat, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { updatedCliConfig } from '../../../src/client-config/cloudhsm-cli.js'
import { updatedCmuConfig } from '../../../src/client-config/cmu.js'
import { requireOut } from '../../../src/host/files/out-file.js'
import {
  requireReplaceable,
  type Written,
  writeAtomically,
} from '../../../src/host/files/write-atomically.js'
import { twoClones } from '../../helpers/clusters.js'
import { faultFrom, operatorErrorOf } from '../../helpers/errors.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const folder = tempFolders()
const { a, b } = twoClones('hsm1.medium')
const clones = new Map([a, b].map(({ clusterId }) => [clusterId, [{ eniIp: '10.1.0.2' as never }]]))

const store = (path: string) => writeFile(path, 'age-encryption.org/v1\n')
const text = (content: string) => (path: string) => writeFile(path, content)
const ofCmu = JSON.stringify(updatedCmuConfig(clones))
const ofCli = JSON.stringify(updatedCliConfig(clones))
const asUtf16 = (content: string) => (path: string) =>
  writeFile(path, Buffer.from(`\ufeff${content}`, 'utf16le'))

/** An existing file, and what may replace it. */
const FILES: readonly (readonly [
  what: string,
  make: (path: string) => Promise<void>,
  by: readonly Written[],
])[] = [
  ['nothing', async () => undefined, ['store', 'plan', 'configuration', 'secret']],
  ['an empty file', text(''), ['store', 'plan', 'configuration', 'secret']],
  ['a password store', store, ['store']],
  ['a plan', text(JSON.stringify({ schemaVersion: 1, outcome: 'planned' }, null, 2)), ['plan']],
  ['a client config of cmu', text(ofCmu), ['configuration']],
  ['a client config of cloudhsm-cli', text(ofCli), ['configuration']],
  ['a client config in UTF-16', asUtf16(ofCmu), ['configuration']],
  ['a client config with a typo', text(ofCmu.replace(',', ',,')), ['configuration']],
  ['an age identity', text('# made today\nAGE-SECRET-KEY-1TEST'), []],
  ['a plugin identity', text('AGE-PLUGIN-YUBIKEY-1TEST'), []],
  ['a password', text('TEST-files'), ['secret']],
  [
    'a list of users',
    text('{"servers": [{"serverId": 0, "hsmId": "hsm-aaaaaaaaaa2"}]}'),
    ['secret'],
  ],
]

test('--out plan.ZIP is refused for a plan', async () => {
  const path = join(await folder(), 'plan.ZIP')
  const { code, message } = await operatorErrorOf(() => requireOut(path, 'plan'))
  expect([code, message]).toEqual([
    'OUT_UNWRITABLE',
    `can't write ${path}: lockstep doesn't write .zip files`,
  ])
})

test.each(FILES)('%s can be replaced only by its own kind', async (_, make, by) => {
  const path = join(await folder(), 'file')
  await make(path)
  for (const written of ['store', 'plan', 'configuration', 'secret'] as const) {
    const refused = await requireReplaceable(path, written).then(
      () => false,
      () => true,
    )
    expect([written, refused]).toEqual([written, !by.includes(written)])
  }
})

test("--out doesn't replace a store with a plan", async () => {
  const path = join(await folder(), 'passwords.age')
  await store(path)
  expect(await operatorErrorOf(() => requireOut(path, 'plan'))).toMatchObject({
    code: 'OUT_UNWRITABLE',
    exitCode: 2,
  })
})

test.each([
  ['a folder', (path: string) => mkdir(path)],
  ['a pipe', async (path: string) => void execFileSync('mkfifo', [path])],
  ['a device', (path: string) => symlink('/dev/null', path)],
  ['a broken link', (path: string) => symlink('/nowhere/else', path)],
])('writeAtomically refuses to replace %s', async (what, make) => {
  const path = join(await folder(), 'file')
  await make(path)
  const before = await stat(path).catch(() => null)
  expect(await faultFrom(() => writeAtomically(path, 'TEST', { mode: 0o600 }))).toContain(
    `is ${what}`,
  )
  expect((await stat(path).catch(() => null))?.ino).toBe(before?.ino)
})

test('writeAtomically refuses to replace a socket', async () => {
  const path = join(await folder(), 'socket')
  const server = createServer()
  await new Promise<void>((resolve) => void server.listen(path, resolve))
  expect(await faultFrom(() => writeAtomically(path, 'TEST', { mode: 0o600 }))).toContain(
    'is a socket',
  )
  await new Promise((resolve) => server.close(resolve))
})
