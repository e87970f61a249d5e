import { expect, test } from '@jest/globals'
import { Config } from '@oclif/core'
import { unknownCommandError } from '../../../src/cli/views/errors.js'
import { commandsIn } from '../../assertions/screens.js'
import { projectPath } from '../../harness/project.js'

const config = await Config.load({ root: projectPath(), userPlugins: false })

test.each([
  ['syncUser 6 1', 'users sync --user 6 --from 0 --to 1'],
  ['syncUser 6 0', 'users sync --user 6 --from SERVER --to 0'],
  ['syncUser 6 1234567', 'users sync --help'],
  ['syncUser', 'users sync --help'],
  ['listUsers', 'users list'],
  ['changePswd CU app TEST-secret', 'users set-password --user NAME'],
  ['changePswd CO officer1 -hpswd', 'users set-password --user CO:NAME'],
  ['changePswd CU test_secret', 'users set-password --user NAME'],
  ['changePswd CU test_secret App', 'users set-password --user NAME'],
  ['changePswd app TEST-secret', 'users set-password --help'],
  ['loginHSM CO admin TEST-secret', 'users verify --user CO:NAME'],
  ['user change-password', 'users set-password --help'],
  ['user list', 'users list'],
  ['key replicate', 'keys sync'],
  ['rotate payments', 'rotate start payments'],
  ['rotate TEST-secret', 'rotate --help'],
  ['rotate cancel payments', 'rotate --help'],
  ['rotate --yes rollback', 'rotate --help'],
  ['rotate payments rollback', 'rotate --help'],
  ['rotate undo', 'rotate rollback'],
  ['dr undo', 'dr --help'],
  ['keys purge', 'keys --help'],
  ['rotate status', 'status'],
  ['rotate resum', 'rotate resume'],
  ['rollback payments', 'rotate rollback payments'],
  ['failover', 'dr failover'],
  ['discover', 'clusters list'],
  ['completion bash', 'autocomplete'],
  ['dr payments', 'dr --help'],
  ['TEST-secret', '--help'],
])('"%s" leads to "%s", and shows no password', (typed, meant) => {
  const { message, remedy } = unknownCommandError(typed.split(' '), config, ['payments'])
  expect(commandsIn(remedy)).toEqual([`lockstep ${meant}`])
  expect(JSON.stringify([message, remedy])).not.toMatch(/test.secret/i)
})
