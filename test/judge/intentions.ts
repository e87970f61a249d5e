import type { Login } from '../../src/common/password.js'
import { includesLogin, includesLogins } from '../../src/regions/slots.js'
import { type Call, HSM_WRITES } from '../world/calls.js'
import { isAdmin, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import type { Run } from './commands.js'

/** A decision, as the judge saw it being made. */
interface Choice {
  readonly key: string
  readonly run: Run
  readonly isRotation: boolean
  readonly logins: readonly Login[]
  /** What applications may have had until then. */
  readonly before: readonly Login[]
}

/**
 * Remembers which password each command should lead to, from the commands and what applications got.
 * The rest of the judge compares the HSMs with the state, and so can't see a wrong choice.
 */
export class Intentions {
  /** The oldest comes first. */
  readonly #choices: Choice[] = []
  /** When each Region's secret was last written by a person or another tool. */
  readonly #overwrittenAt = new Map<string, number>()

  constructor(
    private readonly world: World,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes that a person or another tool has written a Region's secret. */
  overwritten(region: string): void {
    this.#overwrittenAt.set(region, this.world.time.now())
  }

  /** Judges a call right after its effect. */
  arrived(call: Call, run: Run): void {
    if (call.name === 'PutSecretValue' && call.secret === STATE) this.#noteChoices(call, run)
    if (HSM_WRITES.includes(call.name) && !isAdmin(call.user)) this.#requireNotByHand(call, run)
  }

  /** Judges what a Region serves after a run has said that it's done there. */
  repaired(region: string, run: Run): void {
    const served = this.world.served(region)
    const wrong = this.#findMistake(region, run, served)
    if (wrong) this.fail(`run ${run.process.pid} is a ${run.command}, but ${region} ${wrong}`)
  }

  #findMistake(region: string, run: Run, served: readonly Login[]): string | null {
    const own = this.#choices.findLast((choice) => choice.run === run)
    if (run.command === 'rotate' || own?.isRotation) {
      const older = this.#choices.filter(
        (choice) => choice !== own && choice.run.startedAt <= run.startedAt,
      )
      const used = [...(own?.before ?? served), ...older.flatMap(({ logins }) => logins)]
      return served.some((login) => includesLogin(used, login)) ? 'has no new password' : null
    }
    if (run.command === 'rollback') return this.#findRollbackMistake(region, served)
    if (!includesLogins(served, run.current ?? [])) return 'lacks the password that was given'

    // Exception "later-wins": if Regions were cut off from each other, their clocks decide.
    const last = this.#choices.at(-1)
    const isClear = this.#choices.every((choice) => choice.run.skip.length === 0)
    if (!isClear || !last || !this.#keysIn(region).includes(last.key)) return null
    return includesLogins(last.logins, served) ? null : 'lacks the password that was last chosen'
  }

  #findRollbackMistake(region: string, served: readonly Login[]): string | null {
    const keys = this.#keysIn(region)
    const rotations = keys.flatMap((key) =>
      this.#choices.filter((one) => one.key === key && one.isRotation),
    )
    const rotation = rotations.at(-1)
    if (rotation === undefined) return 'was never rotated'
    if (served.some((login) => includesLogin(rotation.logins, login)))
      return 'keeps the new password'
    // Exception "skipped-previous": a rotation can't see what the Regions that it skips have by then.
    const earlier =
      rotation.run.skip.length > 0 ? this.#choices.flatMap(({ logins }) => logins) : []
    const isOverUnfinished = rotation.run.takeOver === true
    return includesLogins([...rotation.before, ...(isOverUnfinished ? earlier : [])], served)
      ? null
      : 'lacks the password from before the rotation'
  }

  #noteChoices({ region = '' }: Call, run: Run): void {
    const { world } = this
    for (const { at, kind, generation } of world.state(region)?.decisions ?? []) {
      const key = `${at} ${generation}`
      if (this.#choices.some((choice) => choice.key === key)) continue
      const isRotation = kind === 'rotate'
      if (isRotation && run.command !== 'rotate' && run.command !== 'job')
        this.fail(`run ${run.process.pid} is a ${run.command}, but rotates`)
      const logins = world.loginsOf(region, generation)
      this.#choices.push({ key, run, isRotation, logins, before: this.#inUse() })
    }
  }

  /** Returns what any Region serves, and what people have named as current since the last rotation. */
  #inUse(): Login[] {
    const { world } = this
    const named = this.#choices.filter(({ run }) => run.command !== 'rollback')
    const sinceRotation = named.slice(named.findLastIndex(({ isRotation }) => isRotation) + 1)
    return [
      ...world.settings.regions.flatMap((region) => [
        ...world.served(region),
        ...world.loginsOf(region, world.state(region)?.serving),
      ]),
      ...sinceRotation.flatMap(({ logins }) => logins),
    ]
  }

  /** Only a rotation, or a person who names the right password, may replace one that was set by hand. */
  #requireNotByHand({ region = '', user, pid }: Call, run: Run): void {
    const { world } = this
    const isRotation = this.#choices.some((choice) => choice.run === run && choice.isRotation)
    const isNamed = run.current?.some(
      (login) => world.settings.alternate || login.user.name === user,
    )
    // Exception "change-during-run": a run doesn't read the secrets again before each write.
    const wasSeen = (this.#overwrittenAt.get(region) ?? Infinity) < run.startedAt - MAX_READ_LAG_MS
    const clusters = Object.values(world.state(region)?.clusters ?? {})
    const wasVerified = clusters.some(
      ({ verifiedAt }) => verifiedAt && Date.parse(verifiedAt) < run.startedAt - MAX_READ_LAG_MS,
    )
    if (isRotation || isNamed || !wasSeen || !wasVerified) return
    const chosen = this.#choices.flatMap(({ logins }) => logins)
    const byHand = world
      .served(region)
      .find((login) => login.user.name === user && !includesLogin(chosen, login))
    if (byHand)
      this.fail(
        `run ${pid} is a ${run.command}, and overwrites a password set by hand in ${region}`,
      )
  }

  #keysIn(region: string): string[] {
    const decisions = this.world.state(region)?.decisions ?? []
    return decisions.map(({ at, generation }) => `${at} ${generation}`)
  }
}
