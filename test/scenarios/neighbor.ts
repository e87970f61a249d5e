import { LockstepError } from '../../src/core/errors/errors.js'
import type { Skip } from '../../src/core/model/skip.js'
import { Families } from '../../src/family/context/families.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import type { CommandResult } from '../../src/family/results/command-result.js'
import { type ChangeResult, isChangeResult } from '../../src/rotation/model/change.js'
import { type RotateAllRequest, rotateAll } from '../../src/rotation/rotate-all.js'
import { isHook } from '../world/calls.js'
import { US } from '../world/layout.js'
import type { Process } from '../world/process.js'
import { MAX_READ_LAG_MS, World } from '../world/world.js'
import type { Random } from './random.js'

/** The parts of a `Scenario` that are needed to run a command. */
export interface ScenarioContext {
  readonly world: World
  readonly random: Random
  readonly checker: { fail(promise: 9, reason: string): void }
}

/**
 * Runs a job with `--all` on the scenario's family and a second family, the neighbor. It checks
 * promise 9: once either is left stopped or was taken over, the job stops nothing that works in the
 * other.
 * @returns the result of the scenario's family
 * @throws {LockstepError} that family's error, if it has failed without a result
 */
export async function rotateWithNeighbor(
  { world, random, checker }: ScenarioContext,
  family: FamilyContext,
  request: RotateAllRequest & { skip: Skip; neighbor?: 'before' | 'after' | undefined },
): Promise<ChangeResult> {
  const { pid } = family.clock as Process
  const [neighbor, neighborFamily] = await openNeighbor(world)
  const isBroken = request.neighbor === 'before' && random.chance(0.5)
  if (isBroken) neighbor.calls.at({ name: 'after-change' }, 'partial', 'always')
  const wasStopped = stoppedOrOwingRegions(world)

  // A family that is stopped comes first, so the file's order doesn't tell whose turn is first.
  let first: string | undefined
  let blocksOthers = false
  function onEnd(result: CommandResult): void {
    first ??= result.family
    if (result.family === family.settings.name)
      blocksOthers = isStoppedOrTakenOver(world, pid, result)
  }
  const names = [family.settings.name, 'neighbor']
  if (request.neighbor === 'before') names.reverse()
  const open = async (name: string) => (name === 'neighbor' ? neighborFamily : family)
  const families = await Families.open(names, open, request.skip)
  const results = await rotateAll(families, { due: true, confirm: request.confirm, onEnd })

  if (first !== 'neighbor' && blocksOthers && neighbor.hooks.length > 0)
    checker.fail(9, `run ${pid} stops another family, although this one is stopped or taken over`)
  const stops = world.calls.matching({ pid, name: 'before-change' })
  const working = stops.find(({ region = '' }) => !wasStopped.includes(region))
  const isAlone = world.processes.every(
    (process) => process.pid === pid || process.state !== 'running',
  )
  if (first === 'neighbor' && stoppedOrOwingRegions(neighbor).length > 0 && working && isAlone)
    checker.fail(9, `run ${pid} stops ${working.region}, although another family is stopped`)

  const result = results.find((candidate) => candidate.family === family.settings.name)
  if (result && isChangeResult(result)) return result
  throw result?.error ?? new LockstepError('SETTINGS_INVALID', 'the family has no "every"')
}

/** Creates the second family in a world of its own. */
async function openNeighbor(world: World): Promise<[World, FamilyContext]> {
  const clusters = [{ region: US, hsms: 1, certificate: 'absent' as const }]
  const settings = { name: 'neighbor', everyMs: world.settings.everyMs }
  const neighbor = new World({ clusters, hooks: true, settings }, world.time)
  // The run never ends, so that its calls keep working.
  const family = new Promise<FamilyContext>((resolve) =>
    neighbor.start((context) => new Promise(() => resolve(context))),
  )
  return [neighbor, await family]
}

/** Tells whether the run has seen that its family was taken over, or is left stopped. */
function isStoppedOrTakenOver(world: World, pid: number, result: CommandResult): boolean {
  if (result.error?.message.includes('has taken over')) return true
  const calls = world.calls.matching({ pid })
  const hasReadAll = calls.every((call) => isHook(call) || (call.isAnswered && !call.fault))
  const isAlone = world.processes.every(
    (process) => process.pid === pid || process.state !== 'running',
  )
  // Exception "just-ended": for a few seconds after a run, a job may still read its lease.
  const since = (calls[0]?.sentAt ?? 0) - MAX_READ_LAG_MS
  const hasJustEnded = world.calls.all.some((call) => call.pid !== pid && call.sentAt >= since)
  const mayHaveSeenLease = result.error?.code === 'IN_USE' || result.outcome === 'on-hold'
  if (mayHaveSeenLease && hasJustEnded) return false
  // A family that is in use needn't count, and neither does a Region that the job hasn't called.
  const leftStopped = stoppedOrOwingRegions(world).filter(
    (region) => !world.state(region)?.lease && calls.some((call) => call.region === region),
  )
  return hasReadAll && isAlone && leftStopped.length > 0
}

/**
 * Returns the Regions that are marked as stopped, or wait for the family's `after-change`. It leaves
 * out the lost ones, as a job does.
 */
function stoppedOrOwingRegions(world: World): string[] {
  const { regions, hooks } = world.settings
  const outages = regions.flatMap((region) => world.state(region)?.outages ?? [])
  const lost = outages.flatMap(({ lost, ended }) => (ended === null ? lost : []))
  return regions.filter((region) => {
    const { stopped, owesAfterChange } = world.state(region)?.changing ?? {}
    return (stopped || (owesAfterChange && hooks['after-change'])) && !lost.includes(region)
  })
}
