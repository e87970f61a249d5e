// One family's HSMs may fall silent in a change of several. The others have had their turn by then, or
// get none, so their results don't tell whether they have lost that Region too.

import { hasCode, settleAll } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import type { Skip } from '../core/model/skip.js'
import type { Step } from '../core/steps/step.js'
import type { Families } from '../family/context/families.js'
import type { FamilyContext } from '../family/context/family.js'
import { type FamilySnapshot, readFamily } from '../family/regions/read-family.js'
import { readableRegions } from '../family/regions/region.js'
import { activeClusters } from '../family/regions/targets.js'
import { type CommandResult, FailedResult } from '../family/results/command-result.js'
import { SessionPool } from '../hsm/api/session-pool.js'
import { nextStep } from '../next-step/next-step.js'
import { regionsSuggestedAsLost, widenFailovers } from '../next-step/widen-failovers.js'
import { isChangeResult } from './model/change.js'

/**
 * Returns the results with a failover for just those families that need one. If one family's HSMs have
 * fallen silent in a Region, it pings the others' HSMs there, without a login.
 */
export async function withNeededFailovers<Result extends CommandResult>(
  families: Families,
  results: readonly Result[],
): Promise<Result[]> {
  const silent = results.filter(hasSilentHsms)
  const answering: RegionName[] = []
  const failovers = new Map<string, Step | null>()
  async function pingOthers(family: FamilyContext, skip: Skip): Promise<void> {
    const { name } = family.settings
    const suspects = silent.flatMap((result) => regionsSuggestedAsLost(family, result))
    if (suspects.length === 0 || silent.some((result) => result.family === name)) return
    const snapshot = await readFamily(family, skip)
    const lost: RegionName[] = []
    for (const region of new Set(suspects)) {
      const answers = await pingClusters(family, snapshot, region)
      if (answers.includes(false)) lost.push(region)
      else if (answers.length > 0) answering.push(region)
    }
    const observations = new Map(lost.map((region) => [region, { probe: 'unreachable' } as const]))
    if (lost.length > 0 && !family.io.signal.aborted)
      failovers.set(name, nextStep(family, snapshot.allRegions, snapshot.skip, { observations }))
  }

  if (silent.length > 0) await families.runEach(pingOthers)
  const updated = results.map((result) => {
    const next = failovers.get(result.family)
    return next && !(result instanceof FailedResult) ? { ...result, next } : result
  })
  // After a signal, nothing was pinged, so a failover of all might include healthy families.
  const isUnknown = silent.length > 0 && families.opened.some(({ io }) => io.signal.aborted)
  return isUnknown ? updated : widenFailovers(families.opened, updated, answering)
}

/** Tells whether HSMs have stopped answering a run, even if another error has come before that. */
function hasSilentHsms(result: CommandResult): boolean {
  if (hasCode(result.error, 'HSM_UNREACHABLE')) return true
  const regions = isChangeResult(result) ? result.status.regions : []
  return regions.some(({ condition, error }) => condition === 'unreachable' && !error)
}

/** Tells for each of a family's running clusters in a Region whether it answers. */
async function pingClusters(
  family: FamilyContext,
  { allRegions, skip }: FamilySnapshot,
  name: RegionName,
): Promise<boolean[]> {
  const listed = readableRegions(allRegions).flatMap(({ clusters }) => clusters)
  const sessions = new SessionPool(await family.openClient(listed), family.io)
  const pings = activeClusters(family.settings.members, listed, sessions.client.utility, skip)
    .filter(({ region }) => region === name && !skip.lost.includes(name))
    .map((cluster) => sessions.answers(cluster, family.clock))
  return settleAll(pings).finally(() => sessions.close())
}
