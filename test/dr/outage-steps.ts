import { expect } from '@jest/globals'
import type { Block } from '../../src/cli/render/blocks.js'
import { renderResults } from '../../src/cli/views/command-result.js'
import { failoverView } from '../../src/cli/views/failover.js'
import type { FailbackResult } from '../../src/dr/failback/failback.js'
import type { FailoverRequest } from '../../src/dr/failover/failover-request.js'
import type { FailoverResult } from '../../src/dr/failover/failover-result.js'
import { HSM_WRITES } from '../world/calls.js'
import { AP, EU, type Layout, US, USER } from '../world/layout.js'
import { failBackOne, failOverOne } from '../world/recovery.js'
import type { World } from '../world/world.js'

/** A minute in milliseconds. */
export const MINUTE = 60_000

/** Two clusters with two HSMs each. */
export const TWO_BY_TWO = [US, EU].map((region) => ({ region, hsms: 2 }))

/** A family with one key pair, a cold standby, and a third Region that has only backups. */
export const COLD: Layout = {
  keys: [{ label: 'signing', owner: USER }],
  clusters: [
    { region: US, hsms: 1 },
    { region: EU, hsms: 0 },
  ],
  backupRegions: [AP],
}

/** Cuts the source's Region off, fails over, and expects that no call has gone there. */
export async function failOverFromSource(
  world: World,
  request: Partial<FailoverRequest> = {},
): Promise<FailoverResult> {
  world.setLost(US)
  world.calls.all.length = 0
  const failover = await world.run((family) =>
    failOverOne(family, { lost: [US], confirm: world.confirm, ...request }),
  )
  expect(world.calls.matching({ region: US })).toEqual([])
  return failover
}

/** Brings the source's Region back, and fails back to it. */
export function failBackToSource(world: World, takeOver = false): Promise<FailbackResult> {
  world.setLost(US, false)
  return world.run((family) => failBackOne(family, { takeOver, confirm: world.confirm }))
}

/** Kills a rotation whose first command for this Region is still on its way. */
export async function killInStage(world: World, region: string): Promise<void> {
  const rotation = world.startChange('rotate')
  for (const name of HSM_WRITES) world.calls.at({ name, region, pid: rotation.pid }, 'kill-late')
  await rotation.stopped()
  world.hooks.length = 0
}

/** Returns the screen with which `dr failover` ends. */
export function screenOfFailover(result: FailoverResult, verbose = false): Block[] {
  return renderResults([result], failoverView(verbose))
}
