import { execFileSync } from 'node:child_process'
import { chmod, open, readdir, readFile, stat, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inspect } from 'node:util'
import { afterEach, describe, expect, jest, test } from '@jest/globals'
import { parseUserRef } from '../../src/core/model/hsm-user.js'
import {
  generatePassword,
  isValidHsmPassword,
  requireValidNewPassword,
} from '../../src/core/model/password.js'
import { errnoOf, readText, writeFileAtomically } from '../../src/core/os/files.js'
import { runShell, terminalDescriptors } from '../../src/core/os/shell.js'
import { formatDuration, shellQuote } from '../../src/core/text/format.js'
import { parseJson } from '../../src/core/text/json.js'
import { formatJson, printable } from '../../src/core/text/printable.js'
import { Secret } from '../../src/core/text/secret.js'
import { errorOf } from '../assertions/errors.js'
import { tempFolders } from '../harness/temp-folder.js'

const newFolder = tempFolders()

afterEach(() => {
  jest.restoreAllMocks()
})

describe('passwords', () => {
  test.each([
    ['a line break', 'TEST-one\nquit'],
    ['a zero-width space', 'TEST-\u200bone'],
    ['a no-break space', 'TEST\u00a0one'],
    ['a space at its end', 'TEST-one '],
    ['6 characters', 'x'.repeat(6)],
    ['33 characters', 'x'.repeat(33)],
  ])('a password with %s is never typed', (_, text) => {
    expect(isValidHsmPassword(new Secret(text))).toBe(false)
  })

  test.each([
    ['a colon', 'TEST:one'],
    ['a space', 'TEST one'],
    ['a leading hyphen', '-TEST-one'],
    ['an umlaut', 'TEST-\u00f6ne'],
    ['7 characters', 'TEST-on'],
  ])('a password with %s can be an old one, but not a new one', async (_, text) => {
    expect(isValidHsmPassword(new Secret(text))).toBe(true)
    const error = await errorOf(() => requireValidNewPassword(new Secret(text), 'it'))
    expect(error.code).toBe('PASSWORD_UNUSABLE')
  })

  test('generated passwords differ, and have 28 characters of all three classes', () => {
    const texts = Array.from({ length: 1000 }, () => generatePassword().reveal())
    const good = texts.filter((text) => /^(?=.*[A-Z])(?=.*[a-z])(?=.*\d)[^\W_]{28}$/.test(text))
    expect(new Set(good).size).toBe(1000)
  })

  test('a Secret is hidden in text, JSON and inspection', () => {
    const secret = new Secret('TEST-one')
    expect(`${secret} ${JSON.stringify(secret)} ${inspect(secret)}`).not.toContain('TEST')
  })

  test("a PIN isn't taken for a user", () => {
    expect(parseUserRef('crypto-user:app')).toEqual({ type: 'CU', name: 'app' })
    expect(parseUserRef('admin:TESTone')).toBeNull()
  })
})

describe('text', () => {
  test('control characters are escaped in text and in JSON', () => {
    const text = '\x1b[2J\n\x9b\u202e'
    expect(printable(text)).toBe('\\x1b[2J\\n\\x9b\\u202e')
    expect(formatJson([text])).toMatch(/^[\n -~]+$/)
    expect(JSON.parse(formatJson([text]))).toEqual([text])
  })

  test('a shell reads quoted words as they were', () => {
    const words = ['plain', '', "it's", '$(id) `id`', '*', '~', 'a;b\\']
    const printed = execFileSync('/bin/sh', [
      '-c',
      `printf '%s|' ${words.map(shellQuote).join(' ')}`,
    ])
    expect(String(printed)).toBe(`${words.join('|')}|`)
  })

  test('a duration shows its two largest units', () => {
    expect([-900, 44_900, 3_905_000].map(formatDuration)).toEqual(['0s', '45s', '1h 5m'])
  })

  test('JSON that is nested too deeply counts as damaged', () => {
    expect(parseJson('['.repeat(100) + ']'.repeat(100))).toBeNull()
  })
})

describe('files', () => {
  test("a file that isn't text is refused", async () => {
    const path = await newFile(Buffer.from('caf\u00e9', 'latin1'))
    expect((await errorOf(readText(path))).code).toBe('FILE_UNUSABLE')
  })

  test('a replaced file keeps its mode', async () => {
    const path = await newFile('old')
    await chmod(path, 0o660)
    await writeFileAtomically(path, 'new')
    expect([await readText(path), (await stat(path)).mode & 0o777]).toEqual(['new', 0o660])
  })

  test("a write doesn't follow a link", async () => {
    const path = await newFile('old')
    await symlink(path, `${path}.link`)
    await errorOf(writeFileAtomically(`${path}.link`, 'new'))
    expect(await readText(path)).toBe('old')
  })

  test('an exclusive write leaves an existing file, and no draft', async () => {
    const path = await newFile('old')
    const error = await errorOf(writeFileAtomically(path, 'new', { exclusive: true }))
    expect([errnoOf(error), await readText(path)]).toEqual(['EEXIST', 'old'])
    expect(await readdir(join(path, '..'))).toEqual(['file'])
  })

  test.each([
    ['EINVAL', 'succeeds'],
    ['EIO', 'fails'],
  ])('if flushing its folder gives %s, a write %s', async (code, outcome) => {
    const path = await newFile('old')
    await using handle = await open(path)
    jest
      .spyOn(Object.getPrototypeOf(handle) as typeof handle, 'sync')
      .mockResolvedValueOnce()
      .mockRejectedValueOnce({ code })
    expect(
      await writeFileAtomically(path, 'new').then(
        () => 'succeeds',
        () => 'fails',
      ),
    ).toBe(outcome)
  })
})

describe('shell', () => {
  test('an application in the background outlives its command, and can still print', async () => {
    const cwd = await newFolder()
    const command = 'mkfifo go end; (read line < go; (echo log); echo $? > end) &'
    expect((await runShell(command, { cwd, output: 'both' })).error).toBeNull()
    await writeFile(join(cwd, 'go'), '\n')
    expect(await readFile(join(cwd, 'end'), 'utf8')).toBe('0\n')
  })

  test('a command can open its three streams by their paths', async () => {
    const command = 'cat /dev/stdin > /dev/stdout && echo problem > /dev/stderr'
    const input = Buffer.from([0, 255, 10, 10])
    expect(await runShell(command, { input })).toEqual({ error: null, output: input })
    expect(String((await runShell(command, { input, output: 'stderr' })).output)).toBe('problem\n')
  })

  test.each([
    ['a line', 'false\necho went on'],
    ['a pipeline', 'false | cat; echo went on'],
  ])('a command stops at a failure in %s that is not its last', async (_, command) => {
    const { error, output } = await runShell(command, {})
    expect([error, String(output)]).toEqual(['exited with code 1', ''])
  })

  test('a command and its programs survive a closed terminal', async () => {
    expect((await runShell(`kill -HUP $$; sh -c 'kill -HUP $$'`, {})).error).toBeNull()
  })

  test("a command runs none of the host's start-up files and exported functions", async () => {
    const HOME = await newFolder()
    await writeFile(join(HOME, '.bashrc'), 'echo bashrc')
    const variables = {
      HOME,
      BASH_ENV: join(HOME, '.bashrc'),
      SHLVL: undefined,
      'BASH_FUNC_echo%%': '() { printf exported; }',
    }
    expect(String((await runShell('echo own', { variables })).output)).toBe('own\n')
  })

  test('a command finds lockstep and the usual programs, even without a PATH', async () => {
    const { output } = await runShell('lockstep --version | cat', {
      variables: { PATH: undefined },
    })
    expect(String(output)).toContain('cloudhsm-lockstep/')
  })

  test("a command has /dev/null in place of a utility's terminal", async () => {
    terminalDescriptors.add(9)
    expect((await runShell('test /dev/fd/9 -ef /dev/null', {})).error).toBeNull()
  })
})

async function newFile(content: string | Buffer): Promise<string> {
  const path = join(await newFolder(), 'file')
  await writeFile(path, content)
  return path
}
