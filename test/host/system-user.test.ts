import { spawnSync } from 'node:child_process'
import { userInfo } from 'node:os'
import { expect, test } from '@jest/globals'
import { systemUser } from '../../src/host/system-user.js'
import { projectPath } from '../helpers/lockstep.js'

test('systemUser returns the name of the account', () =>
  expect(systemUser()).toBe(userInfo().username))

const testAsRoot = process.getuid?.() === 0 ? test : test.skip

testAsRoot('systemUser returns the user ID if it has no account, as in a container', () => {
  // That user may not be allowed to read the project, so the module is loaded first.
  const script = `
    const { systemUser } = await import(${JSON.stringify(projectPath('dist/src/host/system-user.js'))})
    process.setuid(54321)
    process.stdout.write(systemUser())`
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    encoding: 'utf8',
  })
  expect(stdout).toBe('uid 54321')
})
