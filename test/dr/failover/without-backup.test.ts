// Which of several cold Regions a step starts.

import { expect, test } from '@jest/globals'
import { checkFamily } from '../../../src/check/check-family.js'
import type { RegionName } from '../../../src/core/ids.js'
import { NO_GLOBAL_FLAGS } from '../../../src/core/steps/global-flags.js'
import { buildRunbook } from '../../../src/dr/runbook.js'
import { AwsError } from '../../../src/simulator/aws/call.js'
import { readStatus } from '../../../src/status/status-report.js'
import { commandsIn } from '../../assertions/screens.js'
import { AP, EU, US } from '../../world/layout.js'
import { failOverOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'

const CLUSTERS = [US, EU, AP].map((region) => ({ region, hsms: region === US ? 1 : 0 }))

async function withoutBackupIn(regions: readonly RegionName[]): Promise<World> {
  const world = await rotatedWorld({ clusters: CLUSTERS })
  world.hsms.allBackups = world.hsms.allBackups.filter(
    ({ region }) => !regions.includes(region as RegionName),
  )
  world.setLost(US)
  return world
}

function failOver(world: World, start: RegionName[] = []) {
  return world.run((family) => failOverOne(family, { lost: [US], start, confirm: world.confirm }))
}

test.each([
  [[], EU],
  [[EU], AP],
  [[EU, AP], EU],
])('without a backup in %j, the status, a check and the runbook start %s', async (lacking, region) => {
  const world = await withoutBackupIn(lacking)
  const command = `lockstep dr failover payments --lost ${US} --start ${region}`
  expect(commandsIn((await world.run(readStatus)).next)).toEqual([command])
  expect(commandsIn((await world.run(checkFamily)).next)).toEqual([command])
  const options = { isAll: false, globalFlags: NO_GLOBAL_FLAGS }
  const runbook = await world.run((family) => buildRunbook([family], options))
  expect(/lockstep dr failover .* --start \S+/.exec(runbook)?.[0]).toBe(command)

  await failOver(world)
  expect(commandsIn((await world.run(readStatus)).next)).toEqual([command])
})

test('a failover that has tried a Region without a backup suggests the one that has one', async () => {
  const world = await withoutBackupIn([EU])
  world.cloud.onCreateHsm = () => {
    throw new AwsError('CloudHsmInvalidRequestException', 'No backup')
  }
  expect(commandsIn((await failOver(world, [EU])).next)).toEqual([
    `lockstep dr failover payments --lost ${US} --start ${AP}`,
  ])
})

test('the status lists no backup while the source answers', async () => {
  const world = await rotatedWorld({ clusters: CLUSTERS })
  await world.run(readStatus)
  expect(world.calls.matching({ name: 'DescribeBackups' })).toEqual([])
})
