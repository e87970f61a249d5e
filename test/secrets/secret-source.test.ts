import { chmod, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { expect, test } from '@jest/globals'
import type { SecretPurpose } from '../../src/common/problems/secrets.js'
import { readSecretForm, type SecretForm } from '../../src/secrets/secret-form.js'
import { optionalSecrets, secretSource } from '../../src/secrets/secret-source.js'
import { secretSources } from '../helpers/aws-context.js'
import { operatorErrorOf, shownParts, wordingInto } from '../helpers/errors.js'
import { tempFolders } from '../helpers/temp-folder.js'

const folder = tempFolders()
const ADMIN: SecretPurpose = { kind: 'admin-password', admins: ['admin'], clusters: [] }
const form = (text: string) => readSecretForm(text) as SecretForm
const CANARY = 'TEST-SECRET-source'
const env = { TEST_ADMIN: CANARY, TEST_EMPTY: '' }

const fileWith = async (content: string | Buffer): Promise<string> => {
  const path = join(await folder(), 'secret')
  await writeFile(path, content, { mode: 0o600 })
  return path
}

const resolve = async (text: string, purpose: SecretPurpose = ADMIN) => {
  const warnings: string[] = []
  const source = secretSource(secretSources({ env, notify: wordingInto(warnings) }))
  const secret = await source.resolve(form(text), purpose)
  return { secret: secret.reveal(), warnings }
}

/** The code, exit code and message of the error, which must not contain the secret. */
const errorOf = async (text: string) => {
  const error = await operatorErrorOf(() => resolve(text))
  expect(shownParts(error)).not.toContain('TEST-SECRET')
  return [error.code, error.exitCode, error.message]
}

test('env:NAME returns the value of the variable', async () => {
  expect((await resolve('env:TEST_ADMIN')).secret).toBe(CANARY)
})

test.each([
  ['TEST_UNSET', "that it names isn't set"],
  ['toString', "that it names isn't set"],
  ['TEST_EMPTY', 'TEST_EMPTY is empty'],
])('env:%s fails, saying that the variable %s', async (name, reason) => {
  const message = `can't read --admin-password: the variable ${reason}`
  expect(await errorOf(`env:${name}`)).toEqual(['SECRET_VARIABLE', 2, message])
})

test.each([
  ['', CANARY],
  ['\n', CANARY],
  ['\r\n', CANARY],
  ['\nsecond line\n', CANARY],
  [' \n', `${CANARY} `],
])('file:PATH returns the first line if %j follows the secret', async (rest, secret) => {
  expect(await resolve(`file:${await fileWith(`${CANARY}${rest}`)}`)).toEqual({
    secret,
    warnings: [],
  })
})

test('file:PATH returns all lines of an identity file', async () => {
  const path = await fileWith('# comment\nline\n')
  expect((await resolve(`file:${path}`, { kind: 'store-identity' })).secret).toBe(
    '# comment\nline\n',
  )
})

test('file:PATH warns if other accounts can read the file', async () => {
  const path = await fileWith(CANARY)
  await chmod(path, 0o644)
  await chmod(dirname(path), 0o755)
  expect((await resolve(`file:${path}`)).warnings).toEqual([
    expect.stringContaining(`\n  chmod 600 ${path}`),
  ])
})

test.each([
  ['', 'is empty'],
  [`\n${CANARY}\n`, 'begins with an empty line'],
  [CANARY.repeat(10_000), 'is larger than 64 KiB'],
  [Buffer.from(`${CANARY}-ä`, 'latin1'), "isn't text in UTF-8 or UTF-16"],
  [
    Buffer.from('age-encryption.org/v1\n\xff', 'latin1'),
    'is encrypted, which is not supported by lockstep',
  ],
  ['-----BEGIN AGE ENCRYPTED FILE-----\n', 'is encrypted, which is not supported by lockstep'],
])('file:PATH says what is wrong with unusable content (%#)', async (content, reason) => {
  const path = await fileWith(content)
  expect(await errorOf(`file:${path}`)).toEqual([
    'SECRET_FILE',
    2,
    `can't read --admin-password: ${path} ${reason}`,
  ])
})

test.each([
  ['/nonexistent/secret', "doesn't exist"],
  ['/dev', 'is a folder'],
  ['/dev/null/secret', 'has a file in place of a folder in its path'],
  ['/dev/zero', 'is larger than 64 KiB'],
])('file:%s fails, saying that it %s', async (path, reason) => {
  expect(await errorOf(`file:${path}`)).toEqual([
    'SECRET_FILE',
    2,
    `can't read --admin-password: ${path} ${reason}`,
  ])
})

test.each([
  ['in UTF-16', Buffer.from(`\ufeff${CANARY}\r\n`, 'utf16le'), CANARY],
  ['with a byte order mark', `\ufeff${CANARY}\n`, CANARY],
  ['with notes, as pass keeps them', `${CANARY}\nuser: admin\n\nurl: https://hsm\n`, CANARY],
  ['with an empty second line', `${CANARY}\n\n`, CANARY],
])('a file and a command give the same HSM password for a text %s', async (_, content, secret) => {
  const path = await fileWith(content)
  for (const text of [`file:${path}`, `command:cat ${path}`])
    expect((await resolve(text)).secret).toBe(secret)
})

test('quotes are part of a password', async () => {
  expect((await resolve(`file:${await fileWith('"TEST $x!"')}`)).secret).toBe('"TEST $x!"')
})

test('command:CMD returns the first line of its output', async () => {
  expect((await resolve('command:echo first; echo second')).secret).toBe('first')
})

test.each([
  [`echo ${CANARY}; exit 7`, 'the command exited with code 7'],
  [`echo ${CANARY} >&2`, "the command's output is empty"],
  [`printf '${CANARY}\\344'`, "the command's output isn't text in UTF-8 or UTF-16"],
  [`yes ${CANARY}`, 'the command printed more than 64 KiB'],
])('command:%s fails without showing the command or its output', async (command, reason) => {
  expect(await errorOf(`command:${command}`)).toEqual([
    'SECRET_COMMAND',
    3,
    `can't read --admin-password: ${reason}`,
  ])
})

test.each([
  'env:TEST_UNSET',
  'file:/nonexistent/secret',
])('a person is asked instead of the missing %s', async (text) => {
  const warnings: string[] = []
  const sources = secretSources({ env, notify: wordingInto(warnings), ask: async () => CANARY })
  expect((await secretSource(sources).resolve(form(text), ADMIN)).reveal()).toBe(CANARY)
  expect(warnings).toEqual([expect.stringContaining("can't read --admin-password")])
  await expect(optionalSecrets(sources).resolve(form(text), ADMIN)).rejects.toThrow('SECRET_')
})

test('an optional secret fails if it does not arrive in time', async () => {
  const fetched = optionalSecrets(secretSources(), 50).resolve(form('command:exec sleep 60'), ADMIN)
  await expect(fetched).rejects.toMatchObject({
    code: expect.stringMatching(/^SECRET_(LATE|COMMAND)$/),
  })
})
