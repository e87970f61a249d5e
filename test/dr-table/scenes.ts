import type { RegionName } from '../../src/common/ids.js'
import type { RecoveryResult } from '../../src/dr/result.js'
import type { Drill, Killer, Variant } from './drill.js'
import { HOME, REGIONS, SECOND, THIRD } from './judge.js'

/** The simulator's defaults, each switch of replication on its own, and AWS's own times. */
export const VARIANTS: Readonly<Record<string, Variant>> = {
  default: {},
  replicasHaveUnlabeled: { switches: { replicasHaveUnlabeled: true } },
  promotedListedAfterOutage: { switches: { promotedListedAfterOutage: false } },
  addListedRegion: { switches: { addListedRegion: 'accept' } },
  removeUnlistedRegion: { switches: { removeUnlistedRegion: 'ignore' } },
  removalDeletesPromoted: { switches: { removalDeletesPromoted: false } },
  overwritesOthersReplica: { switches: { overwritesOthersReplica: true } },
  overwritesPrimary: { switches: { overwritesPrimary: true } },
  overwritesPromoted: { switches: { overwritesPromoted: false } },
  overwriteLeavesGap: { switches: { overwriteLeavesGap: false } },
  'real-times': { switches: { promotedListedMs: 180_000, removalMs: 90_000, overwriteMs: 4_000 } },
  'replica-lag': { delay: ['replica-lag', 2_000] },
  'stale-reads': { delay: ['stale-reads', 1_500] },
}

/** A story in which one command gets the killer. */
export interface Scene {
  readonly isLarge?: boolean
  play(drill: Drill, killer: Killer): Promise<void>
}

/** After this long, AWS has done all that it was asked for. */
export const SETTLE_MS = 10 * 60_000

const after =
  (words: string): Killer =>
  (changes) =>
    changes.at(-1)?.what.includes(words) ? 0 : null

type Run = (killer?: Killer) => Promise<RecoveryResult | null>

/** One run after the kill must be enough, unless AWS still hides the last write from it. */
export const runToEnd = async (drill: Drill, run: Run, killer?: Killer) => {
  let result = await run(killer)
  if (result === null) {
    result = await run()
    if (result?.outcome === 'stopped' && drill.variant.delay?.[0] === 'stale-reads')
      result = await run()
  }
  return drill.canLink ? result : deleteRefused(drill, run, result)
}

/** A person follows "If AWS refuses to overwrite a copy" in docs/disaster-recovery.md. */
const deleteRefused = async (drill: Drill, run: Run, first: RecoveryResult | null) => {
  let result = first
  // A failback links the copies before its hook, and again at its end.
  for (let rounds = 0; rounds < 2; rounds++) {
    const refused = result?.problems.filter((problem) => problem.code === 'COPY_DETACHED') ?? []
    if (refused.length === 0) break
    for (const { region, name } of refused) drill.deleteCopy(region, name)
    result = await run()
  }
  return result
}

/** What a command leaves must work at once, and must last. */
export const finish = async (
  { judge, world }: Drill,
  result: RecoveryResult | null,
  regions: readonly RegionName[],
) => {
  const codes = result?.problems.map(({ code }) => code) ?? []
  const ending = `${result?.plan.action} has ${result?.outcome} with [${codes}]`
  world.note(`${ending} ${JSON.stringify([result?.problems, result?.check?.findings])}`)
  judge.require(result?.outcome === 'completed' && codes.length === 0, ending)
  const ready = result?.check?.regions.filter(({ state }) => state === 'ready')
  judge.require(ready?.length === regions.length, `${ending}, and not all Regions are ready`)
  judge.requireWorking(regions)
  await world.time.pass(SETTLE_MS)
  judge.afterChange()
  judge.requireWorking(regions)
  judge.requireOnePrimary(regions)
}

const failOver = async (drill: Drill, lost: RegionName, killer?: Killer) => {
  const result = await runToEnd(drill, (kill) => drill.failover(lost, kill), killer)
  const left = REGIONS.filter((region) => region !== lost)
  await finish(drill, result, left)
}

const failBack = async (drill: Drill, killer?: Killer) => {
  drill.recover()
  await failBackWithout(drill, [], killer)
}

const failBackWithout = async (drill: Drill, lost: readonly RegionName[], killer?: Killer) => {
  const result = await runToEnd(drill, (kill) => drill.failback(kill, lost), killer)
  const left = REGIONS.filter((region) => !lost.includes(region))
  await finish(drill, result, left)
}

const rotate = async (drill: Drill, skip: readonly RegionName[] = []) => {
  const { outcome, problems } = (await drill.rotate(undefined, skip))?.summary ?? {}
  const codes = problems?.map(({ code }) => code)
  drill.judge.require(outcome === 'completed', `a rotation has ${outcome}: ${codes}`)
}

interface Outage {
  /** Default: home. */
  readonly lost?: RegionName
  readonly isOnlyCutOff?: boolean
  readonly isLarge?: boolean
  /** Kills the host of a rotation, at the moment at which the Region is lost. */
  readonly inRotation?: Killer
  /** What happens between the failover and the failback. */
  meanwhile?(drill: Drill): Promise<void>
}

const MID_ROTATION = after('setPassword cluster-b')

const OUTAGES: Readonly<Record<string, Outage>> = {
  calm: {},
  'mid-rotation': { inRotation: MID_ROTATION },
  finishing: { inRotation: after('LOCKSTEP_PROMOTED') },
  'rotated meanwhile': { meanwhile: rotate },
  'four secrets': { isLarge: true, inRotation: MID_ROTATION, meanwhile: rotate },
  'cut off': {
    isOnlyCutOff: true,
    meanwhile: async (drill) => {
      await rotate(drill)
      drill.cutOff(SECOND, THIRD)
      await rotate(drill, [SECOND, THIRD])
    },
  },
  'third Region': { lost: THIRD, inRotation: MID_ROTATION, meanwhile: rotate },
}

const begin = async (drill: Drill, { lost = HOME, isOnlyCutOff, isLarge, inRotation }: Outage) => {
  if (isLarge) await drill.rotateAdmin()
  if (inRotation) drill.judge.require((await drill.rotate(inRotation)) === null, 'nothing is open')
  if (isOnlyCutOff) drill.cutOff(lost)
  else drill.lose(lost)
}

const sceneOf = (outage: Outage, killed: 'failover' | 'failback'): Scene => ({
  isLarge: outage.isLarge ?? false,
  play: async (drill, killer) => {
    await begin(drill, outage)
    await failOver(drill, outage.lost ?? HOME, killed === 'failover' ? killer : undefined)
    await outage.meanwhile?.(drill)
    await failBack(drill, killed === 'failback' ? killer : undefined)
  },
})

/** One Region comes back, and before its failback another one is lost. */
const secondLoss = (first: RegionName, second: RegionName): Scene => ({
  play: async (drill, killer) => {
    drill.lose(first)
    await failOver(drill, first)
    await rotate(drill)
    drill.recover()
    drill.lose(second)
    await failBackWithout(drill, [second], killer)
    await rotate(drill)
    await failBack(drill)
  },
})

/** Each name begins with the command that is killed. */
export const SCENES: Readonly<Record<string, Scene>> = {
  ...Object.fromEntries(
    Object.entries(OUTAGES).flatMap(([name, outage]) => [
      [`failover, ${name}`, sceneOf(outage, 'failover')],
      [`failback, ${name}`, sceneOf(outage, 'failback')],
    ]),
  ),
  'failback without the new primary': secondLoss(HOME, SECOND),
  'failback without home': secondLoss(SECOND, HOME),
  'rotate admin, then home is lost': {
    isLarge: true,
    play: async (drill, killer) => {
      await drill.rotateAdmin()
      await drill.rotateAdmin(killer)
      drill.lose(HOME)
      // While a replica shows a label whose version it can't return, a failover refuses to begin.
      await drill.world.time.pass(drill.variant.delay?.[1] ?? 0)
      await failOver(drill, HOME)
      await failBack(drill)
      const outcome = (await drill.rotateAdmin())?.summary.outcome
      drill.judge.require(outcome === 'completed', `rotate admin has ${outcome}`)
    },
  },
  'failback with only home, which has no note': {
    play: async (drill, killer) => {
      await begin(drill, { inRotation: after('before-change') })
      await failOver(drill, HOME)
      await rotate(drill)
      drill.recover()
      drill.cutOff(SECOND, THIRD)
      await failBackWithout(drill, [SECOND, THIRD], killer)
      await failBack(drill)
    },
  },
  'failback after two failovers': {
    play: async (drill, killer) => {
      drill.lose(HOME)
      await failOver(drill, HOME)
      drill.lose(HOME, SECOND)
      await finish(drill, await drill.failover(SECOND), [THIRD])
      await rotate(drill)
      await failBack(drill, killer)
    },
  },
  'failback without Regions that still answer': {
    play: async (drill, killer) => {
      drill.lose(HOME)
      await failOver(drill, HOME)
      await rotate(drill)
      drill.recover()
      await failBackWithout(drill, [SECOND, THIRD], killer)
      drill.judge.require(drill.world.passwords()['a1'] !== 'old', 'a rotation was undone')
      await failBack(drill)
    },
  },
  'failover, then home is back': {
    play: async (drill, killer) => {
      await begin(drill, { inRotation: MID_ROTATION })
      await drill.failover(HOME, killer)
      drill.recover()
      await drill.world.time.pass(drill.variant.delay?.[1] ?? 0)
      const result = await runToEnd(drill, () => drill.failback())
      if (!result?.check?.rotation) return finish(drill, result, REGIONS)
      // Before the note, nothing has failed over, and the rotation is left to a person.
      await drill.rollback()
      await failBack(drill)
    },
  },
  'failback, then home is lost again': {
    play: async (drill, killer) => {
      drill.lose(HOME)
      await failOver(drill, HOME)
      await rotate(drill)
      drill.recover()
      await drill.failback(killer)
      drill.lose(HOME)
      await drill.world.time.pass(drill.variant.delay?.[1] ?? 0)
      const result = await drill.failover(HOME)
      const isAnyReady = result?.check?.regions.some(({ state }) => state === 'ready') ?? false
      drill.judge.require(isAnyReady, 'no Region is ready after the second failover')
      // A failover doesn't wait for a removal that the failback has asked for.
      if (result?.problems[0]?.code === 'COPY_DETACHED') {
        await drill.world.time.pass(SETTLE_MS)
        await failOver(drill, HOME)
      } else await finish(drill, result, [SECOND, THIRD])
      await failBack(drill)
    },
  },
}
