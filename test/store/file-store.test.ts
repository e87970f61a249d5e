import { execFileSync } from 'node:child_process'
import { on } from 'node:events'
import { watch } from 'node:fs'
import { lstat, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises'
import { Server } from 'node:net'
import { dirname, join } from 'node:path'
import { expect, jest, test } from '@jest/globals'
import type { UserKey } from '../../src/common/hsm-user.js'
import { Secret } from '../../src/common/secret.js'
import { sha256Of } from '../../src/common/sha256.js'
import { type SocketLock, tryLock } from '../../src/host/socket-file.js'
import { ageCipher } from '../../src/store/age.js'
import { fileStore } from '../../src/store/file-store.js'
import { messageFrom, operatorErrorOf, shownParts } from '../helpers/errors.js'
import { hasProgram } from '../helpers/has-program.js'
import { giveAway, OTHER_UID, testAsRoot } from '../helpers/other-account.js'
import {
  APP,
  idOf,
  passwordsOf,
  STORE_IDENTITY,
  STORE_RECIPIENT,
  versionOf,
} from '../helpers/stores.js'
import { tempFolders } from '../helpers/temp-folder.js'

const newFolder = tempFolders()
const cipher = await ageCipher({
  recipients: [STORE_RECIPIENT],
  identity: new Secret(`# comment\n${STORE_IDENTITY}\n`),
})

/** The path of a store in which the password "old" is current. */
const filledStore = async () => {
  const path = join(await newFolder(), 'store.age')
  await fileStore(path, cipher).put(APP, 'current', versionOf('old'), null)
  return path
}

test('a store file is encrypted, private, and leaves no other files', async () => {
  const path = await filledStore()
  await fileStore(path, cipher).checkWritable([APP])
  expect(await readFile(path, 'latin1')).not.toContain('TEST-SECRET')
  expect((await stat(path)).mode & 0o777).toBe(0o600)
  expect(await readdir(dirname(path))).toEqual(['store.age'])
})

test('a write through a link changes the file and keeps the link', async () => {
  const path = await filledStore()
  await symlink(path, `${path}.link`)
  await fileStore(`${path}.link`, cipher).put(APP, 'pending', versionOf('new'), null)
  expect((await lstat(`${path}.link`)).isSymbolicLink()).toBe(true)
  expect(await passwordsOf(fileStore(path, cipher))).toEqual({ pending: 'new', current: 'old' })
})

test('changes to 1,024 users share one write, and the file is decrypted only after another process wrote', async () => {
  const path = join(await newFolder(), 'store.age')
  const calls: string[] = []
  const store = fileStore(path, {
    encrypt: (text) => cipher.encrypt(text).finally(() => calls.push('encrypt')),
    decrypt: (bytes, name) => cipher.decrypt(bytes, name).finally(() => calls.push('decrypt')),
  })
  const users = Array.from({ length: 1024 }, (_, index) => `CU:app${index}` as UserKey)
  await Promise.all(users.map((user) => store.put(user, 'pending', versionOf('new'), null)))
  expect([await store.users(), calls]).toEqual([users, ['encrypt']])
  await fileStore(path, cipher).put(APP, 'current', versionOf('theirs'), null)
  expect([await passwordsOf(store), calls]).toEqual([{ current: 'theirs' }, ['encrypt', 'decrypt']])
})

test("a file that another host changes during a write isn't overwritten", async () => {
  const path = await filledStore()
  const theirs = await readFile(await filledStore())
  const store = fileStore(path, {
    ...cipher,
    encrypt: (text) => writeFile(path, theirs).then(() => cipher.encrypt(text)),
  })
  await expect(store.put(APP, 'pending', versionOf('new'), null)).rejects.toMatchObject({
    code: 'STORE_CHANGED',
  })
  expect(await readFile(path)).toEqual(theirs)
})

test("a change that couldn't be saved isn't returned by the next read", async () => {
  const store = fileStore(await filledStore(), {
    ...cipher,
    encrypt: () => Promise.reject(new Error('no memory')),
  })
  await expect(store.put(APP, 'pending', versionOf('new'), null)).rejects.toThrow('no memory')
  expect(await passwordsOf(store)).toEqual({ current: 'old' })
})

test.each([
  ['plain text', async () => 'TEST-SECRET', "isn't an age file"],
  ['nothing', async () => '', 'is empty'],
  [
    'a truncated store',
    async () => (await readFile(await filledStore())).subarray(0, -5),
    'is damaged',
  ],
  ['other encrypted text', () => cipher.encrypt('TEST-SECRET'), "doesn't contain a lockstep store"],
])('a file with %s is refused and left alone', async (_, content, reason) => {
  const path = join(await newFolder(), 'store.age')
  const bytes = Buffer.from(await content())
  await writeFile(path, bytes)
  const error = await operatorErrorOf(() => fileStore(path, cipher).discard(APP, idOf('a')))
  expect([error.code, error.message]).toEqual(['STORE_MALFORMED', `file:${path} ${reason}`])
  expect(shownParts(error)).not.toContain('TEST-SECRET')
  expect(await readFile(path)).toEqual(bytes)
})

test('a store path that is a pipe is refused without being read', async () => {
  const path = join(await newFolder(), 'pipe')
  execFileSync('mkfifo', [path])
  expect(await messageFrom(fileStore(path, cipher).read(APP))).toContain(`${path} is a pipe`)
})

test('a missing or read-only folder is found before the first write', async () => {
  const folder = join(await newFolder(), 'missing')
  expect(
    await operatorErrorOf(() => fileStore(join(folder, 'store.age'), cipher).checkWritable([APP])),
  ).toMatchObject({
    code: 'STORE_UNWRITABLE',
    next: [{ command: `mkdir -m 700 -p ${folder}` }],
  })
  // Not even root can create a file in /proc.
  expect(await messageFrom(fileStore('/proc/store.age', cipher).checkWritable([APP]))).toContain(
    "can't write /proc/store.age",
  )
})

const testWithAge = hasProgram('age') ? test : test.skip
testWithAge('the age program opens a store, and the password is where the docs say', async () => {
  const text = execFileSync('age', ['--decrypt', '--identity=-', await filledStore()], {
    input: STORE_IDENTITY,
  })
  expect(JSON.parse(text.toString()).users['CU:app'].current.password).toBe('TEST-SECRET-old')
})

const lockAsAnother = (path: string) =>
  tryLock({ folder: dirname(path), name: sha256Of('store.age') }) as Promise<SocketLock>

test('a write waits while another container has the store locked', async () => {
  const path = await filledStore()
  const theirs = await lockAsAnother(path)
  const watcher = watch(dirname(path))
  const order: string[] = []
  const write = fileStore(path, cipher)
    .put(APP, 'pending', versionOf('new'), null)
    .then(() => order.push('written'))
  // Each attempt shows a name of its own, so a second name means that the first attempt has failed.
  const attempts = new Set<string>()
  for await (const [, name] of on(watcher, 'change')) {
    if (name.startsWith('.lockstep-lock-') && attempts.add(name).size === 2) break
  }
  watcher.close()
  order.push('released')
  theirs.release()
  await write
  expect(order).toEqual(['released', 'written'])
})

testAsRoot("another account's socket beside the store doesn't block a write", async () => {
  const path = await filledStore()
  const theirs = await lockAsAnother(path)
  for (const name of await readdir(dirname(path)))
    if (name !== 'store.age') await giveAway(join(dirname(path), name))
  await fileStore(path, cipher).put(APP, 'pending', versionOf('new'), null)
  theirs.release()
  expect(await passwordsOf(fileStore(path, cipher))).toEqual({ pending: 'new', current: 'old' })
})

test.each([
  ['ENOTSUP', { pending: 'new', current: 'old' }],
  ['EMFILE', { current: 'old' }],
])('a write locks in another folder only if its own takes no sockets: %s', async (code, passwords) => {
  const path = await filledStore()
  const listen = jest.spyOn(Server.prototype, 'listen').mockImplementationOnce(() => {
    throw Object.assign(new Error(code), { code, syscall: 'listen' })
  })
  await Promise.allSettled([fileStore(path, cipher).put(APP, 'pending', versionOf('new'), null)])
  listen.mockRestore()
  expect(await passwordsOf(fileStore(path, cipher))).toEqual(passwords)
})

testAsRoot('a store that root writes keeps its owner', async () => {
  const path = await filledStore()
  await giveAway(path)
  await fileStore(path, cipher).put(APP, 'pending', versionOf('new'), null)
  expect(await stat(path)).toMatchObject({ uid: OTHER_UID, gid: OTHER_UID })
})
