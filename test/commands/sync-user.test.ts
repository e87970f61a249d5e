// The commands that rely on CMU's `syncUser`, with the real driver and the simulated CMU.
import { afterAll, expect, test } from '@jest/globals'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { PASSWORDS, TO_NEW, Workspace } from '../harness/workspace.js'

afterAll(runUtilitiesInProcess())

test('a rotation copies the password with syncUser, and warns of nothing unexpected', async () => {
  await using workspace = await Workspace.open('cmu')
  const { exitCode, stderr } = await runOnFleet(workspace.host(), `rotate:start ${TO_NEW}`)
  expect(exitCode).toBe(0)
  expect(stderr).not.toContain('unexpected')
  expect((await workspace.passwords()).hsms).toEqual(['new', 'new'])
  const [, clone] = (await workspace.fleet.state({ counters: true })).hsms
  expect(clone?.operations).toHaveProperty('insert', 1)
  expect(clone?.operations).not.toHaveProperty('change')
})

test.each([
  'users:sync --user app_crypto --from us-east-1 --to HSM',
  'repair',
])('%s restores a user that one HSM has lost', async (command) => {
  await using workspace = await Workspace.open('cmu')
  const { fleet } = workspace
  const { hsms: added } = await fleet.fault('added', '--region', 'eu-west-1')
  await fleet.fault('missing-user', '--user', 'CU:app_crypto', '--hsm', ...added)
  const line = `${command.replace('HSM', `${added[0]}`)} --yes`
  expect(await runOnFleet(workspace.host(), line)).toMatchObject({ exitCode: 0 })
  const { hsms } = await fleet.check('CU:app_crypto', PASSWORDS.old)
  expect(hsms.map(({ match }) => match)).toEqual([true, true, true])
})
