import { spawnSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { userInfo } from 'node:os'
import { expect, test } from '@jest/globals'
import { systemUser } from '../../src/host/system-user.js'
import { projectPath } from '../helpers/lockstep.js'

test('systemUser returns the name of the account', () => expect(systemUser()).toBe(userInfo().username))

const testAsRoot = process.getuid?.() === 0 ? test : test.skip

testAsRoot('systemUser returns the user ID if it has no account, as in a container', () => {
  const source = readFileSync(projectPath('dist/src/host/system-user.js'), 'utf8')
  const { stdout } = spawnSync(process.execPath, ['--input-type=module', '-'], {
    uid: 54_321,
    cwd: '/',
    input: `${source}\nprocess.stdout.write(systemUser())`,
    encoding: 'utf8',
  })
  expect(stdout).toBe('uid 54321')
})
