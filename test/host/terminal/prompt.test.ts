import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { expect, test } from '@jest/globals'
import { spawn } from '@lydell/node-pty'

const CANARY = 'TEST-SECRET-prompt'
const source = fileURLToPath(new URL('../../../src/secrets/secret-source.js', import.meta.url))
const script = `
  const { secretSource } = await import(${JSON.stringify(source)})
  try {
    const secret = await secretSource().resolve({ kind: 'prompt' }, { flag: '--new-password', what: 'new password of CU:a', confirm: true })
    console.log('RESULT ' + secret.reveal().length)
  } catch (error) {
    console.log('RESULT ' + error.code + ' ' + error.exitCode)
  }`

/** Runs the script in a terminal and types one answer at each question. */
const drive = (answers: readonly string[], name = 'xterm'): Promise<string> =>
  new Promise((resolve) => {
    const left = [...answers]
    const terminal = spawn(process.execPath, ['--input-type=module', '-e', script], {
      name,
      cols: 120,
      rows: 30,
    })
    let screen = ''
    let answered = 0
    terminal.onData((data) => {
      screen += data
      if (/(CU:a|more): /.test(screen.slice(answered)) && left.length > 0) {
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

test.each(['xterm', 'dumb'])('Ctrl-C at a prompt exits with 130 with TERM=%s', async (name) => {
  expect(await drive(['\x03'], name)).toContain('RESULT INTERRUPTED 130')
})

test('a prompt without a terminal fails instead of waiting', () => {
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
    input: `${CANARY}\n`,
  })
  expect(stdout).toBe('RESULT NO_TERMINAL 2\n')
})
