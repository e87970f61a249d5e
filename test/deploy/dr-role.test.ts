import { expect, test } from '@jest/globals'
import { startAccounts } from './accounts.js'
import { CHECK_ROLE } from './policies.js'

const FAILOVER = 'dr failover payments --lost us-east-1'

test('each role can run its own commands, and only lockstep-dr can fail over and back', async () => {
  const { fleet, run, denied, inUse, stop } = await startAccounts()
  await using _ = { [Symbol.asyncDispose]: stop }
  const asJob = (line: string) => run(`${line} --yes --json`)
  const asOperator = (line: string) => asJob(`${line} --role-name lockstep-dr`)
  expect((await asJob('rotate start payments')).json.error).toBeNull()
  expect((await asOperator('rotate admin payments')).json.error).toBeNull()
  expect((await run('rotate status payments')).exitCode).toBe(0)
  expect((await run('rotate force-unlock payments')).exitCode).toBe(0)
  expect((await run('doctor payments --verbose')).stdout).toContain(
    'can read and write the lock table',
  )
  // doctor only tries this one, and accepts a denial.
  expect(denied.splice(0)).toMatchObject([{ action: 'sns:GetTopicAttributes' }])

  expect((await run('check payments --role-name lockstep-check --admin-login')).exitCode).toBe(3)
  expect(denied.splice(0)[0]).toMatchObject({
    role: CHECK_ROLE,
    resource: expect.stringContaining('hsm-admin/payments'),
  })

  await fleet.fault('region-lost', '--region', 'us-east-1', '--fast')
  expect((await asJob(FAILOVER)).json.error).toMatchObject({ code: 'REPLICATION_REFUSED' })
  const refused = new Set(denied.splice(0).map(({ action }) => action))
  expect([...refused]).toEqual(['secretsmanager:StopReplicationToReplica'])

  expect((await asOperator(FAILOVER)).json).toMatchObject({ error: null, ready: ['eu-west-1'] })
  await fleet.fault('region-lost', '--off')
  expect((await asOperator('dr failback payments')).json.error).toBeNull()
  expect(denied).toEqual([])
  expect((await inUse()).accepted).toEqual([true, true, true, true])
})
