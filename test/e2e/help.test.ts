import { expect, test } from '@jest/globals'
import { Config } from '@oclif/core'
import { expectScreen } from '../assertions/screens.js'
import { runLockstep } from '../harness/lockstep.js'
import { projectPath } from '../harness/project.js'

const config = await Config.load({ root: projectPath(), userPlugins: false })

test('the help has every command under its task', async () => {
  const { stdout } = await runLockstep(['--help'])
  for (const { id } of config.commands.filter(({ pluginName }) => pluginName === config.name))
    expect(stdout).toContain(`\n  ${id.replace(':', ' ')}  `)
  expectScreen('help.txt', stdout.replace(projectPath('docs'), 'PACKAGE/docs'))
})

test("a command's help begins with its examples", async () => {
  expectScreen('help-failover.txt', (await runLockstep(['dr', 'failover', '--help'])).stdout)
})

test('the usage has the required flags, and no others', async () => {
  const { stdout } = await runLockstep(['users', 'sync', '--help'])
  expect(stdout).toContain('$ lockstep users sync [FAMILY] --user NAME|ID --from PLACE\n')
})
