import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, open, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, jest, test } from '@jest/globals'
import { generateIdentity, identityToRecipient } from 'age-encryption'
import type { RegionName } from '../../../src/core/ids.js'
import { errnoOf, writeFileAtomically } from '../../../src/core/os/files.js'
import { Secret } from '../../../src/core/text/secret.js'
import type { StateVersion } from '../../../src/family/state/backend.js'
import { FileBackend } from '../../../src/family/state/file-backend.js'
import { FileKey } from '../../../src/family/state/file-key.js'
import { StoredState } from '../../../src/family/state/stored-state.js'
import { errorOf } from '../../assertions/errors.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { VirtualTime } from '../../world/virtual-time.js'

const REGION = 'us-east-1' as RegionName
const IDENTITY = await generateIdentity()
const newFolder = tempFolders()
let folder: string

beforeEach(async () => {
  folder = await newFolder()
})

test('reading an empty state creates nothing', async () => {
  expect((await openState().read()).text).toBeNull()
  await openState().requireWritable()
  expect(await readdir(folder)).toEqual([])
})

test('a state is empty only until its first write', async () => {
  expect(await openState().isEmpty()).toBe(true)
  await append('text')
  expect(await openState().isEmpty()).toBe(false)
})

test('a key memory has versions of its own, and outlives those of the state', async () => {
  await append('first')
  const memory = openState().labeled('keys')
  await memory.write(await memory.read(), new Secret('memory'))
  await append('second')
  expect((await openState().read()).text?.reveal()).toBe('second')
  expect((await openState().labeled('keys').read()).text?.reveal()).toBe('memory')
  expect(await readdir(join(folder, REGION, 'keys'))).toEqual(['1.age'])
})

test("a state whose folder can't be listed doesn't count as empty", async () => {
  await writeFile(join(folder, REGION), 'not a folder')
  expect((await errorOf(openState().read())).code).toBe('FILE_UNUSABLE')
})

test('a very short new passphrase is refused', async () => {
  expect((await errorOf(append('text', openState('short')))).code).toBe('PASSWORD_UNUSABLE')
  expect(existsSync(join(folder, 'key.age'))).toBe(false)
})

test("a folder that can't be written is this host's fault, and not the Region's", async () => {
  await writeFile(join(folder, REGION), 'not a folder')
  expect((await errorOf(append('text'))).code).toBe('FILE_UNUSABLE')
})

test("a state's file is encrypted, and no output replaces it", async () => {
  await append('TEST-text')
  const path = join(folder, REGION, '1.age')
  expect(await readFile(path, 'latin1')).not.toContain('TEST-text')
  await errorOf(writeFileAtomically(path, 'a report'))
  expect((await openState().read()).text?.reveal()).toBe('TEST-text')
})

test.each([
  ['key.age', 0o600],
  [REGION, 0o700],
  [`${REGION}/1.age`, 0o600],
])('only its owner can read %s', async (name, mode) => {
  await append('text')
  expect((await stat(join(folder, name))).mode & 0o777).toBe(mode)
})

test('of writers that race, also for the first key, one wins and all see its text', async () => {
  const empty = await openState().read()
  const versions = await Promise.all(
    [...'abcde'].map((text) => openState().write(empty, new Secret(text))),
  )
  versions.push(await openState().read())
  expect(versions.map(({ text }) => text?.reveal()).join('')).toMatch(/^(.)\1{5}$/)
})

test('a writer that read long ago loses, although the successor has been removed', async () => {
  const stale = await append('first')
  await append('second')
  await append('third')
  expect((await openState().write(stale, new Secret('late'))).text?.reveal()).toBe('third')
})

test('a slow writer loses, although the winners have removed its temporary file', async () => {
  await append('first')
  await atNextWrite(() => append('second').then(() => append('third')))
  expect((await append('slow')).text?.reveal()).toBe('third')
})

test('a reader that a writer overtakes gets the newer version', async () => {
  const first = await append('first')
  // A named pipe holds the reader until it's closed.
  const path = join(folder, REGION, '1.age')
  await rm(path)
  execFileSync('mkfifo', [path])
  const reading = openState().read()
  const pipe = await open(path, 'w')
  await openState().write(first, new Secret('second'))
  await pipe.close()
  expect((await reading).text?.reveal()).toBe('second')
})

test("a full disk isn't taken for a lost race, for the key or for the state", async () => {
  for (const _ of ['key', 'state']) {
    await atNextWrite(() => Promise.reject({ code: 'ENOSPC' }))
    expect(errnoOf(await errorOf(append('lost')))).toBe('ENOSPC')
    await append('text')
  }
})

test("an update without the lease doesn't replace a damaged version that came first", async () => {
  const state = new StoredState(REGION, openState(), new VirtualTime(), await openState().read())
  await append('damaged')
  expect((await errorOf(state.updateWithoutLease(() => undefined))).code).toBe('STATE_UNUSABLE')
  expect((await openState().read()).text?.reveal()).toBe('damaged')
})

test('what killed writers have left is ignored, and removed with the old versions', async () => {
  await append('first')
  await append('second')
  for (const name of ['1.age', '3.age.0123.tmp'])
    await writeFile(join(folder, REGION, name), 'half')
  await append('third')
  await append('fourth')
  expect(await readdir(join(folder, REGION))).toEqual(['4.age'])
})

test.each([
  ['a damaged file', () => writeFile(join(folder, REGION, '1.age'), ''), 'STATE_UNUSABLE'],
  ['an unreadable file', () => mkdir(join(folder, REGION, '2.age')), 'FILE_UNUSABLE'],
  ['a missing key.age', () => rm(join(folder, 'key.age')), 'FILE_UNUSABLE'],
])("a state with %s doesn't count as empty", async (_, damage, code) => {
  await append('first')
  await damage()
  expect((await errorOf(openState().read())).code).toBe(code)
})

test("another key can't write, not even in a new Region", async () => {
  await append('first')
  const state = openState(await generateIdentity(), 'eu-west-1' as RegionName)
  expect((await errorOf(append('second', state))).code).toBe('PASSWORD_UNUSABLE')
})

test.each([
  ['an SSH key', '-----BEGIN OPENSSH PRIVATE KEY-----\nTEST'],
  ['a public key', await identityToRecipient(IDENTITY)],
])("%s doesn't become a passphrase", async (_, key) => {
  expect((await errorOf(append('first', openState(key)))).code).toBe('STATE_UNUSABLE')
})

/** Opens the state as a new process would. */
function openState(stateKey = `# created: 2026\n${IDENTITY}\n`, region = REGION): FileBackend {
  const key = new FileKey(join(folder, 'key.age'), async () => new Secret(stateKey))
  return new FileBackend(region, async () => key)
}

/** Writes a text as the state's next version. */
async function append(text: string, state = openState()): Promise<StateVersion> {
  return state.write(await state.read(), new Secret(text))
}

/** Runs `action` instead of filling the next temporary file. */
async function atNextWrite(action: () => Promise<unknown>): Promise<void> {
  const handle = await open(folder)
  jest.spyOn(Object.getPrototypeOf(handle), 'writeFile').mockImplementationOnce(action)
  await handle.close()
}
