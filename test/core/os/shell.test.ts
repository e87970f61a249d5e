import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { runShell, terminalDescriptors } from '../../../src/core/os/shell.js'
import { tempFolders } from '../../harness/temp-folder.js'

const newFolder = tempFolders()

describe('shell', () => {
  test('an application in the background outlives its command, and can still print', async () => {
    const cwd = await newFolder()
    const command = 'mkfifo go end; (read line < go; (echo log); echo $? > end) &'
    expect((await runShell(command, { cwd, output: 'both' })).error).toBeNull()
    await writeFile(join(cwd, 'go'), '\n')
    expect(await readFile(join(cwd, 'end'), 'utf8')).toBe('0\n')
  })

  test.each([
    ['staging', 'staging unset'],
    ['', ' production'],
  ])('with AWS_PROFILE="%s", a command has the profiles "%s"', async (AWS_PROFILE, profiles) => {
    const variables = { AWS_PROFILE, AWS_DEFAULT_PROFILE: 'production' }
    const command = 'echo "$AWS_PROFILE $(printenv AWS_DEFAULT_PROFILE || echo unset)"'
    expect(String((await runShell(command, { variables })).output)).toBe(`${profiles}\n`)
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
    expect(error).toBe('exited with code 1')
    expect(String(output)).toBe('')
  })

  test("a command's answer may have 4 MB, and one that goes on is stopped", async () => {
    expect((await runShell('head -c 4000000 /dev/zero', {})).output).toHaveLength(4_000_000)
    for (const command of ['head -c 4000001 /dev/zero', 'yes', 'yes || exec tail -f /dev/null'])
      expect((await runShell(command, {})).error).toContain('limit of 4 MB')
  })

  test("a command's error output may be longer, and its end is kept", async () => {
    const command = 'head -c 9000000 /dev/zero >&2; echo end >&2'
    const { error, output } = await runShell(command, { output: 'stderr' })
    expect(error).toBeNull()
    expect(output.length).toBeLessThanOrEqual(4_000_000)
    expect(String(output.subarray(-4))).toBe('end\n')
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

  test("a command has /dev/null in place of a utility's terminal", async () => {
    terminalDescriptors.add(9)
    expect((await runShell('test /dev/fd/9 -ef /dev/null', {})).error).toBeNull()
  })
})
