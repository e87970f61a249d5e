import { expect, test } from '@jest/globals'
import {
  armor,
  Decrypter,
  Encrypter,
  generateHybridIdentity,
  generateIdentity,
  identityToRecipient,
} from 'age-encryption'
import type { Notify } from '../../src/common/problems/problem.js'
import { Secret } from '../../src/common/secret.js'
import { ageCipher } from '../../src/store/age.js'
import { operatorErrorOf, shownParts, wordingInto } from '../helpers/errors.js'
import { useOptimizer } from '../helpers/optimizer.js'
import { STORE_IDENTITY, STORE_RECIPIENT } from '../helpers/stores.js'

// For age-encryption's own scrypt, which is JavaScript.
useOptimizer()

const cipherFor = (identity: string, recipients?: string[], notify?: Notify) =>
  ageCipher({ identity: new Secret(identity), recipients }, notify)

const cipher = await cipherFor(STORE_IDENTITY)
const OTHER_RECIPIENT = await identityToRecipient(await generateIdentity())

test.each([
  '\n',
  '\r\n',
])('an armored file with the line end %j is read, and stays armored', async (lineEnd) => {
  const armored = Buffer.from(
    `\n${armor.encode(await cipher.encrypt('old'))}`.replaceAll('\n', lineEnd),
  )
  expect(await cipher.decrypt(armored, 'store')).toBe('old')
  const next = await cipher.encrypt('new', armored)
  expect(await cipher.decrypt(Buffer.from(armor.decode(next.toString())), 'store')).toBe('new')
})

test.each([
  ['comments and CRLF', `# created: today\r\n\r\n${STORE_IDENTITY}\r\n`],
  ['a plugin identity beside a native one', `AGE-PLUGIN-YUBIKEY-1TEST\n${STORE_IDENTITY}`],
  ['a post-quantum key', await generateHybridIdentity()],
])('an identity file with %s encrypts and decrypts', async (_, identity) => {
  const own = await cipherFor(identity)
  expect(await own.decrypt(await own.encrypt('text'), 'store')).toBe('text')
})

test.each([
  ['a plugin recipient', STORE_IDENTITY, 'age1yubikey1qexample'],
  ['an SSH key', STORE_IDENTITY, 'ssh-ed25519 AAAAC3Nza ops@example.com'],
  ['a recipients file', STORE_IDENTITY, 'file:recipients.txt'],
  ['a plugin identity', '# Serial: 1\nAGE-PLUGIN-YUBIKEY-1TEST-SECRET', STORE_RECIPIENT],
  ['an SSH key', '-----BEGIN OPENSSH PRIVATE KEY-----\nTEST-SECRET', STORE_RECIPIENT],
])('%s is called unsupported, not invalid', async (what, identity, recipient) => {
  const error = await operatorErrorOf(() => cipherFor(identity, [recipient]))
  expect(error.message).toContain(`is ${what}, which is not supported by lockstep`)
  expect(shownParts(error)).not.toContain('TEST-SECRET')
})

const shared = await (
  await cipherFor(STORE_IDENTITY, [`${STORE_RECIPIENT},${OTHER_RECIPIENT}`])
).encrypt('old')

test('an identity alone reads a file that has other recipients, but refuses to drop them', async () => {
  expect(await cipher.decrypt(shared, 'store')).toBe('old')
  await expect(cipher.encrypt('new', shared)).rejects.toMatchObject({ code: 'STORE_KEYS' })
})

test('fewer recipients than the file had cause a warning', async () => {
  const warnings: string[] = []
  await (await cipherFor(STORE_IDENTITY, [STORE_RECIPIENT], wordingInto(warnings))).encrypt(
    'new',
    shared,
  )
  expect(warnings).toEqual([expect.stringContaining("omits 1 of the store's recipients")])
})

const PASSPHRASE = 'TEST-SECRET-rïght'
const withPassphrase = (urgentWrites = 0) =>
  ageCipher({ passphrase: new Secret(PASSPHRASE) }, undefined, urgentWrites)

const byLibrary = async (): Promise<Buffer> => {
  const encrypter = new Encrypter()
  encrypter.setPassphrase(PASSPHRASE)
  encrypter.setScryptWorkFactor(2)
  return Buffer.from(await encrypter.encrypt('theirs'))
}

test("lockstep and age-encryption open each other's files with a passphrase", async () => {
  const own = await withPassphrase()
  expect(await own.decrypt(await byLibrary(), 'store')).toBe('theirs')
  const decrypter = new Decrypter()
  decrypter.addPassphrase(PASSPHRASE)
  expect(await decrypter.decrypt(await own.encrypt('ours'), 'text')).toBe('ours')
})

test('no two writes share a salt, prepared or not', async () => {
  const own = await withPassphrase(2)
  const files = await Promise.all(['a', 'b', 'c', 'd'].map((text) => own.encrypt(text)))
  const salts = files.map((file) => /scrypt (\S+)/.exec(file.toString())?.[1])
  expect(new Set(salts).size).toBe(4)
})

// With a work factor of 3 the key doesn't fit, so a header that passed would be `STORE_LOCKED`.
test.each([
  ['a work factor of 21', ' 21\n$1', 'work-factor'],
  ['a leading zero', ' 03\n$1', 'undecryptable'],
  ['a long salt', 'AA 3\n$1', 'undecryptable'],
  ['a third argument', ' 3 3\n$1', 'undecryptable'],
  ['a long file key', ' 3\nAAAA$1', 'undecryptable'],
  ['a second recipient', ' 3\n$1-> other\n$1', 'undecryptable'],
])('a passphrase file with %s is refused', async (_, replacement, reason) => {
  const text = (await byLibrary()).toString('latin1').replace(/ 2\n(.*\n)/, replacement)
  const decrypted = (await withPassphrase()).decrypt(Buffer.from(text, 'latin1'), 'store')
  await expect(decrypted).rejects.toMatchObject({ problem: { code: 'STORE_MALFORMED', reason } })
})
