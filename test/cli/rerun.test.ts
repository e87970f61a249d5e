import { expect, test } from '@jest/globals'
import { Flags } from '@oclif/core'
import { buildRerun } from '../../src/cli/rerun.js'
import { packagePath } from '../../src/core/package-path.js'
import { Secret } from '../../src/core/text/secret.js'

const PASSWORD = new Secret('test3fa9c1d2').reveal()

test.each([
  ['admin-password', 'file:TEST-one', 'unsafe-to-suggest'],
  ['current-password', 'app=file:TEST-one', 'unsafe-to-suggest'],
  ['admin-password', 'command:echo TEST-one', 'unsafe-to-suggest'],
  ['reason', `${PASSWORD} has leaked`, 'unsafe-to-suggest'],
  ['admin-password', `file:${packagePath('package.json')}`, 'command'],
  ['to', 'file:not-written-yet', 'command'],
  ['reason', 'see file:notes', 'command'],
])('a command is repeated unless it may show a password (%#)', (flag, input, type) => {
  const rerun = buildRerun(
    {
      name: 'repair',
      declaredFlags: { [flag]: Flags.string() },
      tokens: [{ type: 'flag', flag, input }],
    },
    {},
  )
  expect(rerun.type).toBe(type)
})
