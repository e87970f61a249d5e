import { expect, test } from '@jest/globals'
import { Config } from '@oclif/core'
import { unknownCommandError } from '../../../src/cli/views/errors.js'
import { commandsIn } from '../../assertions/screens.js'
import { projectPath } from '../../harness/project.js'

const config = await Config.load({ root: projectPath(), userPlugins: false })

test.each([
  ['syncUser 6 1', 'users sync --help'],
  ['listUsers', 'users list'],
  ['changePswd CU app TEST-secret', 'users set-password --help'],
  ['user change-password', 'users set-password --help'],
  ['user list', 'users list'],
  ['key replicate', 'keys sync'],
  ['rotate payments', 'rotate start payments'],
  ['rotate TEST-secret', 'rotate --help'],
  ['rotate cancel payments', 'rotate --help'],
  ['rotate undo', 'rotate rollback'],
  ['dr undo', 'dr --help'],
  ['keys list', 'keys --help'],
  ['rotate status', 'status'],
  ['rotate resum', 'rotate resume'],
  ['rollback payments', 'rotate rollback payments'],
  ['failover', 'dr failover'],
  ['dr payments', 'dr --help'],
  ['TEST-secret', '--help'],
])('"%s" leads to "%s", and shows no password', (typed, meant) => {
  const { message, remedy } = unknownCommandError(typed.split(' '), config, ['payments'])
  expect(commandsIn(remedy)).toEqual([`lockstep ${meant}`])
  expect(message).not.toContain('TEST-')
})
