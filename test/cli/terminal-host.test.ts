import { spawnSync } from 'node:child_process'
import { expect, test } from '@jest/globals'
import { spawn } from '@lydell/node-pty'

const CANARY = 'TEST-SECRET-prompt'
const urlOf = (path: string) => JSON.stringify(new URL(`../../src/${path}.js`, import.meta.url))

/** It fetches a password of CU:a, and prints its length or the error. */
const scriptFor = (kind: string) => `
  const { terminalHost } = await import(${urlOf('cli/terminal-host')})
  const { exitCodeOf } = await import(${urlOf('cli/catalog/catalog')})
  const { secretSource } = await import(${urlOf('secrets/secret-source')})
  try {
    const source = secretSource({ ask: terminalHost({}).askSecret })
    const secret = await source.resolve({ kind: 'prompt' }, { kind: '${kind}', users: ['CU:a'] })
    console.log('RESULT ' + secret.reveal().length)
  } catch (error) {
    console.log('RESULT ' + error.code + ' ' + exitCodeOf(error.problem))
  }`

/** Runs the script in a terminal and types one answer at each question. */
const drive = (
  answers: readonly string[],
  name = 'xterm',
  kind = 'new-password',
): Promise<string> =>
  new Promise((resolve) => {
    const left = [...answers]
    const terminal = spawn(process.execPath, ['--input-type=module', '-e', scriptFor(kind)], {
      name,
      cols: 120,
      rows: 30,
    })
    let screen = ''
    let answered = 0
    terminal.onData((data) => {
      screen += data
      // A question is drawn again as it's answered, so only one on a new line counts.
      const lines = screen
        .slice(answered)
        .split('\n')
        .slice(answered === 0 ? 0 : 1)
      if (/(CU:a|more): /.test(lines.at(-1) ?? '') && left.length > 0) {
        answered = screen.length
        terminal.write(left.shift() as string)
      }
      if (/RESULT .*\n/.test(screen)) terminal.kill()
    })
    terminal.onExit(() => resolve(screen))
  })

test.each([
  'xterm',
  'dumb',
])("a password typed at a prompt isn't shown with TERM=%s", async (name) => {
  const screen = await drive([`${CANARY}\r`, `${CANARY}\r`], name)
  expect(screen.includes('\u001b')).toBe(name !== 'dumb')
  expect(screen).toContain('New password of CU:a:')
  expect(screen).toContain('Once more:')
  expect(screen).toContain(`RESULT ${CANARY.length}`)
  expect(screen).not.toContain('TEST-SECRET')
})

test('an existing password is asked for once', async () => {
  const screen = await drive([`${CANARY}\r`], 'dumb', 'current-password')
  expect(screen).toContain('Current password of CU:a:')
  expect(screen).toContain(`RESULT ${CANARY.length}`)
})

test('a new password is asked for again if the two answers differ', async () => {
  const screen = await drive(['first\r', 'typo\r', `${CANARY}\r`, `${CANARY}\r`], 'dumb')
  expect(screen).toContain("They don't match.")
  expect(screen).toContain(`RESULT ${CANARY.length}`)
})

test('a prompt fails after the answers have differed three times', async () => {
  const screen = await drive(
    [...'123456'].map((answer) => `${answer}\r`),
    'dumb',
  )
  expect(screen.match(/Once more:/g)).toHaveLength(3)
  expect(screen).toContain('RESULT PASSWORDS_DIFFER 2')
})

test.each(['xterm', 'dumb'])('Ctrl-C at a prompt exits with 130 with TERM=%s', async (name) => {
  expect(await drive(['\x03'], name)).toContain('RESULT INTERRUPTED 130')
})

test('a prompt without a terminal fails instead of waiting', () => {
  const { stdout } = spawnSync(
    process.execPath,
    ['--input-type=module', '-e', scriptFor('new-password')],
    {
      encoding: 'utf8',
      input: `${CANARY}\n`,
    },
  )
  expect(stdout).toBe('RESULT NO_TERMINAL 2\n')
})
