import { expect, test } from '@jest/globals'
import {
  armor,
  generateHybridIdentity,
  generateIdentity,
  identityToRecipient,
} from 'age-encryption'
import type { Notify } from '../../src/common/problems/problem.js'
import { Secret } from '../../src/common/secret.js'
import { ageCipher } from '../../src/store/age.js'
import { operatorErrorOf, shownParts, wordingInto } from '../helpers/errors.js'
import { STORE_IDENTITY, STORE_RECIPIENT } from '../helpers/stores.js'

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
