import { execFileSync } from 'node:child_process'
import { mkdir, stat, symlink, writeFile } from 'node:fs/promises'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { updatedCliConfig } from '../../../src/client-config/cloudhsm-cli.js'
import { updatedCmuConfig } from '../../../src/client-config/cmu.js'
import { requireOut } from '../../../src/host/files/out-file.js'
import { requireReplaceable, type Written } from '../../../src/host/files/replaceable.js'
import { writeAtomically } from '../../../src/host/files/write-atomically.js'
import { twoClones } from '../../helpers/clusters.js'
import { operatorErrorOf } from '../../helpers/errors.js'
import { tempFolders } from '../../helpers/temp-folder.js'

const folder = tempFolders()
const { a, b } = twoClones('hsm1.medium')
const clones = new Map([a, b].map(({ clusterId }) => [clusterId, [{ eniIp: '10.1.0.2' as never }]]))

const store = (path: string) => writeFile(path, 'age-encryption.org/v1\n')
const text = (content: string) => (path: string) => writeFile(path, content)
const ofCmu = JSON.stringify(updatedCmuConfig(clones))
const ofCli = JSON.stringify(updatedCliConfig(clones))
const asUtf16 = (content: string) => (path: string) => writeFile(path, Buffer.from(`\ufeff${content}`, 'utf16le'))

/** What stands there, and what may take its place. */
const FILES: readonly (readonly [what: string, make: (path: string) => Promise<void>, by: readonly Written[]])[] = [
  ['nothing', async () => undefined, ['store', 'plan', 'configuration', 'secret']],
  ['an empty file', text(''), ['store', 'plan', 'configuration', 'secret']],
  ['a password store', store, ['store']],
  ['a plan', text(JSON.stringify({ schemaVersion: 1, outcome: 'planned' }, null, 2)), ['plan']],
  ['a configuration of cmu', text(ofCmu), ['configuration']],
  ['a configuration of cloudhsm-cli', text(ofCli), ['configuration']],
  ['one that Windows saved', asUtf16(ofCmu), ['configuration']],
  ['one with a slip of the finger', text(ofCmu.replace(',', ',,')), ['configuration']],
  ['an age identity', text('# made today\nAGE-SECRET-KEY-1TEST'), []],
  ['a password', text('TEST-files'), ['secret']],
  ['a list of users', text('{"servers": [{"serverId": 0, "hsmId": "hsm-aaaaaaaaaa2"}]}'), ['secret']],
]

test('plan.ZIP is no name for a plan', async () => {
  const path = join(await folder(), 'plan.ZIP')
  const { code, message } = await operatorErrorOf(() => requireOut(path, 'plan'))
  expect([code, message]).toEqual([
    'OUT_UNWRITABLE',
    `${path} cannot be written: it would be no .zip; end its name in .json`,
  ])
})

describe('in the place of', () => {
  test.each(FILES)('%s stands only what replaces its kind', async (_, make, by) => {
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

  test("a store, --out can't put a plan", async () => {
    const path = join(await folder(), 'passwords.age')
    await store(path)
    await expect(requireOut(path, 'plan')).rejects.toMatchObject({ code: 'OUT_UNWRITABLE', exitCode: 2 })
  })
})

describe('what is no file is refused by', () => {
  test.each([
    ['a folder', (path: string) => mkdir(path)],
    ['a pipe', async (path: string) => void execFileSync('mkfifo', [path])],
    ['a device', (path: string) => symlink('/dev/null', path)],
    ['a link to something that does not exist', (path: string) => symlink('/nowhere/else', path)],
  ])('being %s, whoever writes there', async (what, make) => {
    const path = join(await folder(), 'file')
    await make(path)
    const before = await stat(path).catch(() => null)
    await expect(writeAtomically(path, 'TEST', { mode: 0o600 })).rejects.toThrow(`is ${what}`)
    expect((await stat(path).catch(() => null))?.ino).toBe(before?.ino)
  })

  test('being a socket', async () => {
    const path = join(await folder(), 'socket')
    const server = createServer()
    await new Promise<void>((resolve) => void server.listen(path, resolve))
    await expect(writeAtomically(path, 'TEST', { mode: 0o600 })).rejects.toThrow('is a socket')
    await new Promise((resolve) => server.close(resolve))
  })
})
