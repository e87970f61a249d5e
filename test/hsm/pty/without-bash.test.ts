import * as fs from 'node:fs'
import { expect, jest, test } from '@jest/globals'
import { errorOf } from '../../assertions/errors.js'

jest.unstable_mockModule('node:fs', () => ({
  ...fs,
  existsSync: (path: string) => path !== '/bin/bash' && fs.existsSync(path),
}))
const { runShell } = await import('../../../src/core/os/shell.js')
const { startInTerminal } = await import('../../../src/hsm/pty/terminal.js')

test('without Bash, no utility starts', async () => {
  const error = await errorOf(() =>
    startInTerminal('/bin/true', { args: [], cwd: '/', ignoredSignals: [] }),
  )
  expect(error.code).toBe('UTILITY_FAILED')
  expect(error.message).toBe('this host has no /bin/bash')
})

test("without Bash, a command fails, and doesn't run in another shell", async () => {
  expect((await runShell('true', {})).error).toContain('/bin/bash')
})
