// The commands and edits that the tests of deleted keys share.

import { checkFamily } from '../../../src/check/check-family.js'
import type { RegionName } from '../../../src/core/ids.js'
import type { Skip } from '../../../src/core/model/skip.js'
import type { FailbackRequest, FailbackResult } from '../../../src/dr/failback/failback.js'
import type { FailoverRequest } from '../../../src/dr/failover/failover-request.js'
import type { FailoverResult } from '../../../src/dr/failover/failover-result.js'
import { type KeySyncRequest, syncKeys } from '../../../src/key-sync/sync-keys.js'
import type { KeySyncResult } from '../../../src/key-sync/sync-result.js'
import { EU, KEY_MEMORY, type Layout, STATE, US, USER } from '../../world/layout.js'
import { asFamilies, failBackOne, failOverOne } from '../../world/recovery.js'
import { rotatedWorld, type World } from '../../world/world.js'

/** The labels of the keys that every cluster of `checkedWorld` begins with. */
export const BOTH = ['leaked', 'signing']
/** Those keys, for a layout. */
export const KEYS = BOTH.map((label) => ({ label, type: 'aes', owner: USER }) as const)
/** A source with a running standby. */
export const WARM = [US, EU].map((region) => ({ region, hsms: 2 }))
/** A source with a cold standby. */
export const COLD = [
  { region: US, hsms: 2 },
  { region: EU, hsms: 0 },
]

/** Returns a rotated world with `KEYS`, after its first check. */
export async function checkedWorld(layout?: Layout): Promise<World> {
  const world = await rotatedWorld({ keys: KEYS, ...layout })
  await check(world)
  return world
}

/** Runs `check`, and returns the codes of its findings about keys. */
export async function check(world: World, skip?: Skip): Promise<string[]> {
  const { findings } = await world.run((family) => checkFamily(family, { skip }))
  return findings.map(({ code }) => code).filter((code) => code.startsWith('KEYS_'))
}

/** Runs `keys sync --yes`, by default from every Region that isn't skipped. */
export function sync(
  world: World,
  { skip, ...request }: Partial<KeySyncRequest> & { skip?: Skip } = {},
): Promise<KeySyncResult> {
  const from = world.settings.regions.filter((region) => !skip?.regions.includes(region))
  const defaults = { from, to: [], yes: true, dryRun: false, confirm: async () => true }
  return world.run(async (family) => {
    const [result] = await syncKeys(await asFamilies(family, skip), { ...defaults, ...request })
    return result as KeySyncResult
  })
}

/** Runs `dr failover`, by default from the source's Region. */
export function runFailover(
  world: World,
  request?: Partial<FailoverRequest>,
): Promise<FailoverResult> {
  return world.run((family) =>
    failOverOne(family, { lost: [US], confirm: world.confirm, ...request }),
  )
}

/** Runs `dr failback --yes`. */
export function runFailback(
  world: World,
  request?: Partial<FailbackRequest>,
): Promise<FailbackResult> {
  return world.run((family) =>
    failBackOne(family, { yes: true, confirm: world.confirm, ...request }),
  )
}

/** Replaces a cluster's first HSM, or all of them, with HSMs that have the same keys. */
export function replaceHsms(world: World, clusterId: string, which: 'first' | 'all'): void {
  for (const { hsmId } of world.hsms.in(clusterId).slice(0, which === 'first' ? 1 : undefined)) {
    world.hsms.add(clusterId)
    world.hsms.remove(hsmId)
  }
}

/** Overwrites a Region's key memory, as another program would. */
export function overwriteMemory(world: World, region: RegionName, text: string): void {
  const input = { SecretId: STATE, SecretString: text, VersionStages: [KEY_MEMORY] }
  world.cloud.send(region, 'PutSecretValue', input)
}

/** Deletes a Region's state with its key memory, and lets a repair fill a new one. */
export async function recreateState(world: World, region: RegionName): Promise<void> {
  world.cloud.send(region, 'DeleteSecret', { SecretId: STATE, ForceDeleteWithoutRecovery: true })
  world.cloud.send(region, 'CreateSecret', { Name: STATE })
  await world.change('repair')
}

/** Returns the warnings of the last run. */
export function warningsOf(world: World): string[] {
  return world.events.flatMap((event) => (event.type === 'warning' ? String(event.message) : []))
}
