import { LockstepError } from '../../src/common/errors.js'
import type { RegionName } from '../../src/common/ids.js'
import type { RecoveryPlan, RecoveryResult } from '../../src/dr/result.js'
import { Random } from '../property/story.js'
import type { Drill, Killer, Variant } from './drill.js'
import { REGIONS } from './judge.js'
import { killAfter, play } from './row.js'
import { finish, runToEnd, SETTLE_MS, VARIANTS } from './scenes.js'

/** Plays the drill of a seed, and returns what was violated and what happened. */
export const playRandom = async (seed: number) => {
  const random = new Random(seed)
  const aws = random.pick(Object.keys(VARIANTS))
  const isLarge = random.oneIn(8)
  const scene = { isLarge, play: (drill: Drill) => new Outages(drill, random).play(isLarge) }
  return { aws, ...(await play(scene, VARIANTS[aws] as Variant, () => null)) }
}

/** Regions are lost and come back in any order. Until all are back, any command may stop. */
class Outages {
  #lost: readonly RegionName[] = []
  /** The passwords that a completed rotation has replaced. */
  readonly #replaced = new Set<string>()
  #plansBeforeRotation = 0
  /** Whether the highest note was ever out of reach. */
  #wasBlind = false

  constructor(
    private readonly drill: Drill,
    private readonly random: Random,
  ) {}

  async play(hasAdmins: boolean): Promise<void> {
    const { drill, random } = this
    if (hasAdmins) await drill.rotateAdmin()
    for (let outages = 2 + random.below(3); outages > 0; outages--) {
      if (random.oneIn(2)) await this.#rotate()
      this.#lose(random.times([0, 1, 1, 1, 2], () => random.pick(REGIONS)))
      await drill.world.time.pass(random.pick([5_000, SETTLE_MS]))
      for (let runs = random.pick([1, 1, 2]); runs > 0; runs--) await this.#recover()
    }
    if (random.oneIn(2)) await this.#rotate()
    await this.#end()
    const { violations } = drill.judge
    for (const violation of violations)
      if (this.#isKnownLimit(violation)) violations.delete(violation)
  }

  /** See "After a second loss" in docs/disaster-recovery.md. */
  #isKnownLimit(violation: string): boolean {
    if (!this.#wasBlind) return false
    if (!violation.startsWith('no label')) return /left stopped|without a secret/.test(violation)
    return this.drill.plans.some(
      ({ lost, secrets }) => lost.length > 0 && secrets.some(({ newerIn }) => newerIn.length > 0),
    )
  }

  #lose(regions: readonly RegionName[]): void {
    this.#lost = REGIONS.filter((region) => regions.includes(region))
    this.drill.lose(...this.#lost)
    const left = REGIONS.filter((region) => !regions.includes(region))
    this.#wasBlind ||= this.drill.judge.notesIn(left) < this.drill.judge.notesIn(REGIONS)
  }

  async #rotate(): Promise<void> {
    const { drill } = this
    const before = Object.values(drill.world.passwords())
    const result = await this.#attempt((killer) => drill.rotate(killer))
    if (result === null) return
    drill.world.note(`= ${result.summary.outcome} ${JSON.stringify(result.summary.problems)}`)
    if (result.summary.outcome !== 'completed') return
    for (const password of before) this.#replaced.add(password)
    this.#plansBeforeRotation = drill.plans.length
  }

  async #recover(): Promise<void> {
    const { drill } = this
    const lost = this.#lost
    const result = await this.#attempt((killer) =>
      lost.length > 0 && this.random.oneIn(2)
        ? drill.failover(lost, killer)
        : drill.failback(killer, lost),
    )
    if (result !== null) this.#judge(result)
  }

  #judge({ outcome, problems, check }: RecoveryResult): void {
    const ready = (check?.regions ?? [])
      .filter(({ state }) => state === 'ready')
      .map(({ region }) => region)
    this.drill.world.note(`= ${outcome}, ready: [${ready}] ${JSON.stringify(problems)}`)
    for (const region of ready) this.drill.judge.whenCalledReady(region)
  }

  /** Returns null if the command was killed or refused. */
  #attempt<T>(run: (killer?: Killer) => Promise<T | null>): Promise<T | null> {
    const { drill, random } = this
    const killer = random.oneIn(3) ? killAfter(1 + random.below(30), 0) : undefined
    return run(killer).catch((error: unknown) => {
      if (!(error instanceof LockstepError)) throw error
      drill.world.note(`= refused ${JSON.stringify(error.problem)}`)
      return null
    })
  }

  async #end(): Promise<void> {
    const { drill } = this
    const failBack = () => runToEnd(drill, () => drill.failback())
    this.#lose([])
    await drill.world.time.pass(5_000)
    let result = await failBack()
    if (result?.outcome === 'stopped') {
      this.#judge(result)
      result = await failBack()
    }
    // If nothing has failed over, an open rotation is left to a person.
    if (result?.check?.rotation) {
      await drill.resume()
      result = await failBack()
    }
    await finish(drill, result, REGIONS)
    const isUndone = this.#replaced.has(String(drill.world.passwords()['a1']))
    const isWarned = drill.plans.slice(this.#plansBeforeRotation).some(warnsOfNewer)
    drill.judge.require(!isUndone || isWarned, 'a rotation was undone without a warning')
  }
}

const warnsOfNewer = ({ secrets, lost, returning }: RecoveryPlan): boolean =>
  secrets.some(
    ({ newerIn, from }) => newerIn.length > 0 || (lost.length > 0 && returning.includes(from)),
  )
