import { chmod, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { parseSecretForm, type SecretUse } from '../../src/secrets/secret-form.js'
import { optionalSecrets, secretSource } from '../../src/secrets/secret-source.js'
import { awsContext } from '../helpers/aws-context.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'
import { tempFolders } from '../helpers/temp-folder.js'

const folder = tempFolders()
const use = { flag: '--admin-password', what: 'password of CO:admin' }
const form = (text: string) => parseSecretForm(text, use.flag)
const CANARY = 'TEST-SECRET-source'

const ofUser = { ...use, ofUser: true }

const fileWith = async (content: string | Buffer): Promise<string> => {
  const path = join(await folder(), 'secret')
  await writeFile(path, content, { mode: 0o600 })
  return path
}

const resolve = async (text: string, purpose: SecretUse = use) => {
  const warnings: string[] = []
  const secret = await secretSource(awsContext(), {
    warn: (warning) => warnings.push(warning),
  }).resolve(form(text), purpose)
  return { secret: secret.reveal(), warnings }
}

/** The code, exit code and message of the error, which must not contain the secret. */
const errorOf = async (text: string, purpose: SecretUse = use) => {
  const error = await operatorErrorOf(() => resolve(text, purpose))
  expect(shownParts(error)).not.toContain('TEST-SECRET')
  return [error.code, error.exitCode, error.message]
}

test('env:NAME returns the value of the variable', async () => {
  process.env['TEST_ADMIN'] = CANARY
  expect((await resolve('env:TEST_ADMIN')).secret).toBe(CANARY)
})

test.each([
  ['TEST_UNSET', "isn't set"],
  ['TEST_EMPTY', 'is empty'],
])('env:%s fails, saying that the variable %s', async (name, reason) => {
  process.env['TEST_EMPTY'] = ''
  const message = `can't read --admin-password: the variable ${name} ${reason}`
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
  expect((await resolve(`file:${path}`, { ...use, wholeText: true })).secret).toBe(
    '# comment\nline\n',
  )
})

test('file:PATH warns if other accounts can read the file', async () => {
  const path = await fileWith(CANARY)
  await chmod(path, 0o640)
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
  ['with several candidates', `admin\n${CANARY}\n`, `admin\n${CANARY}\n`],
  ['with a labeled password', `admin\npassword: ${CANARY}`, `admin\npassword: ${CANARY}`],
])('a file and a command give the same HSM password for a text %s', async (_, content, secret) => {
  const path = await fileWith(content)
  for (const text of [`file:${path}`, `command:cat ${path}`])
    expect((await resolve(text, ofUser)).secret).toBe(secret)
})

test('an HSM password that is the path of a file is refused', async () => {
  const error = await errorOf(`command:echo ${await fileWith(CANARY)}`, ofUser)
  expect(error).toEqual(['PASSWORD_RULES', 2, 'the password of CO:admin is the path of a file'])
})

test('an HSM password in quotes keeps them, with a warning', async () => {
  expect(await resolve(`file:${await fileWith('"TEST $x!"')}`, ofUser)).toEqual({
    secret: '"TEST $x!"',
    warnings: ['Warning: the password of CO:admin is in quotes, which count as part of it'],
  })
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

const asking = (answers: readonly string[]) => {
  const asked: string[] = []
  const source = secretSource(awsContext(), {
    ask: async (question) => answers[asked.push(question) - 1] ?? '',
  })
  return {
    asked,
    prompt: (confirm: boolean) => source.resolve(form('prompt'), { ...use, confirm }),
  }
}

test.each([
  ['once for an existing password', false, [CANARY]],
  ['twice for a new password', true, [CANARY, CANARY]],
  ['again if the two answers differ', true, [CANARY, 'typo', CANARY, CANARY]],
])('prompt asks %s', async (_, confirm, answers) => {
  const { asked, prompt } = asking(answers)
  expect((await prompt(confirm)).reveal()).toBe(CANARY)
  expect([asked[0], asked.length]).toEqual(['Password of CO:admin:', answers.length])
})

test('prompt fails after the answers have differed three times', async () => {
  const { asked, prompt } = asking(['1', '2', '3', '4', '5', '6'])
  const error = await operatorErrorOf(() => prompt(true))
  expect([error.code, error.exitCode, asked.length]).toEqual(['PASSWORDS_DIFFER', 2, 6])
})

test('an optional secret fails if it does not arrive in time', async () => {
  const fetched = optionalSecrets(awsContext(), 50).resolve(
    { kind: 'command', command: 'exec sleep 60' },
    use,
  )
  await expect(fetched).rejects.toMatchObject({ name: 'OperatorError' })
})
