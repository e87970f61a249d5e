import { expect, test } from '@jest/globals'
import { lockstepInWorker, projectPath } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { startAccounts } from './accounts.js'

const newFolder = tempFolders()
const FAILOVER = 'dr failover payments --lost us-east-1'

test("the role lockstep-dr can fail over and back, and the job's role can't", async () => {
  const { fleet, endpoints, denied, inUse, stop } = await startAccounts()
  await using _ = { [Symbol.asyncDispose]: stop }
  const env = {
    ...fleet.env,
    ...endpoints,
    LOCKSTEP_FILE: projectPath('deploy/lockstep.yaml'),
    LOCKSTEP_STATE_DIR: await newFolder(),
  }
  const asJob = (line: string) => lockstepInWorker(`${line} --yes --json`.split(' '), { env })
  const asOperator = (line: string) => asJob(`${line} --role-name lockstep-dr`)
  expect((await asJob('rotate start payments')).json.error).toBeNull()
  expect((await asOperator('rotate admin payments')).json.error).toBeNull()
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
