import type { Credential } from '../../src/core/model/password.js'
import { includesCredential, includesCredentials } from '../../src/family/secrets/credentials.js'
import { type Call, HSM_WRITES } from '../world/calls.js'
import { isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import type { StartedCommand } from './commands.js'
import type { Failovers } from './failovers.js'

/** A decision, as the checker saw it being made. */
interface Choice {
  readonly key: string
  readonly run: StartedCommand
  readonly isRotation: boolean
  /** Whether its run may have left a Region or an HSM out. */
  readonly isPartial: boolean
  readonly credentials: readonly Credential[]
  /** What applications may have had until then. */
  readonly before: readonly Credential[]
}

/**
 * Remembers which password each command should lead to, from the commands and what applications got.
 * The rest of the checker compares the HSMs with the state, and so can't see a wrong choice.
 */
export class Intentions {
  /** The oldest comes first. */
  readonly #choices: Choice[] = []
  /** When each Region's secret was last written by a person or another tool. */
  readonly #overwrittenAt = new Map<string, number>()
  /** The passwords that Regions had before lockstep verified any of their clusters. */
  readonly #fromBefore: Credential[] = []

  constructor(
    private readonly world: World,
    private readonly failovers: Failovers,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes that a person or another tool has written a Region's secret. */
  overwritten(region: string): void {
    this.#overwrittenAt.set(region, this.world.time.now())
  }

  /** Checks a call right after its effect. */
  arrived(call: Call, run: StartedCommand): void {
    if (call.name === 'PutSecretValue' && call.secret === STATE) this.#noteChoices(call, run)
    if (HSM_WRITES.includes(call.name) && !isAdminName(call.user)) this.#requireNotByHand(call, run)
  }

  /** Checks what a Region has published after a run has said that it's done there. */
  repaired(region: string, run: StartedCommand): void {
    const published = this.world.published(region)
    const wrong = this.#findMistake(region, run, published)
    if (wrong) this.fail(`run ${run.process.pid} is a ${run.command}, but ${region} ${wrong}`)
  }

  #findMistake(
    region: string,
    run: StartedCommand,
    published: readonly Credential[],
  ): string | null {
    const own = this.#choices.findLast((choice) => choice.run === run)
    if (run.command === 'rotate' || own?.isRotation) {
      const older = this.#choices.filter(
        (choice) => choice !== own && choice.run.startedAt <= run.startedAt,
      )
      const used = [
        ...(own?.before ?? published),
        ...older.flatMap(({ credentials }) => credentials),
      ]
      // A person may choose the password of a Region that the run can't see.
      const chosen = own?.isPartial ? (run.next ?? []) : []
      return published.some(
        (one) => includesCredential(used, one) && !includesCredential(chosen, one),
      )
        ? 'has no new password'
        : null
    }
    if (run.command === 'rollback') return this.#findRollbackMistake(region, published)
    if (!includesCredentials(published, run.current ?? []))
      return 'lacks the password that was given'

    // Exception "later-wins": if Regions were cut off from each other, their clocks decide.
    const last = this.#choices.at(-1)
    const isClear = this.#choices.every((choice) => !choice.isPartial)
    if (!isClear || !last || !this.#keysIn(region).includes(last.key)) return null
    return includesCredentials(last.credentials, published)
      ? null
      : 'lacks the password that was last chosen'
  }

  #findRollbackMistake(region: string, published: readonly Credential[]): string | null {
    const keys = this.#keysIn(region)
    const rotations = keys.flatMap((key) =>
      this.#choices.filter((one) => one.key === key && one.isRotation),
    )
    const rotation = rotations.at(-1)
    if (rotation === undefined) return 'was never rotated'
    if (published.some((credential) => includesCredential(rotation.credentials, credential)))
      return 'keeps the new password'
    // Exception "skipped-previous": a rotation can't see what the Regions that it skips have by then.
    const earlier = rotation.isPartial
      ? this.#choices.flatMap(({ credentials }) => credentials)
      : []
    const isOverUnfinished = rotation.run.takeOver === true
    return includesCredentials(
      [...rotation.before, ...(isOverUnfinished ? earlier : [])],
      published,
    )
      ? null
      : 'lacks the password from before the rotation'
  }

  #noteChoices({ region = '' }: Call, run: StartedCommand): void {
    const { world } = this
    const { clusters = {}, lastPublished } = world.state(region) ?? {}
    if (!Object.values(clusters).some(({ verifiedAt }) => verifiedAt))
      this.#fromBefore.push(...world.credentialsOf(region, lastPublished))
    for (const { at, kind, generation } of world.state(region)?.decisions ?? []) {
      const key = `${at} ${generation}`
      if (this.#choices.some((choice) => choice.key === key)) continue
      const isRotation = kind === 'rotate'
      if (isRotation && run.command !== 'rotate' && run.command !== 'job')
        this.fail(`run ${run.process.pid} is a ${run.command}, but rotates`)
      const credentials = world.credentialsOf(region, generation)
      const isPartial = this.failovers.leftOutBy(run).length > 0
      this.#choices.push({ key, run, isRotation, isPartial, credentials, before: this.#inUse() })
    }
  }

  /** Returns what any Region has published, and what people have named as current since the last rotation. */
  #inUse(): Credential[] {
    const { world } = this
    const named = this.#choices.filter(({ run }) => run.command !== 'rollback')
    const sinceRotation = named.slice(named.findLastIndex(({ isRotation }) => isRotation) + 1)
    return [
      ...world.settings.regions.flatMap((region) => [
        ...world.published(region),
        ...world.credentialsOf(region, world.state(region)?.lastPublished),
      ]),
      ...sinceRotation.flatMap(({ credentials }) => credentials),
    ]
  }

  /** Only a rotation, or a person who names the right password, may replace one that was set by hand. */
  #requireNotByHand({ region = '', user, pid }: Call, run: StartedCommand): void {
    const { world } = this
    const isRotation = this.#choices.some((choice) => choice.run === run && choice.isRotation)
    const isNamed = run.current?.some(
      (credential) => world.settings.alternate || credential.user.name === user,
    )
    // Exception "change-during-run": a run doesn't read the secrets again before each write.
    const wasSeen = (this.#overwrittenAt.get(region) ?? Infinity) < run.startedAt - MAX_READ_LAG_MS
    const clusters = Object.values(world.state(region)?.clusters ?? {})
    const wasVerified = clusters.some(
      ({ verifiedAt }) => verifiedAt && Date.parse(verifiedAt) < run.startedAt - MAX_READ_LAG_MS,
    )
    if (isRotation || isNamed || !wasSeen || !wasVerified) return
    const chosen = [...this.#fromBefore, ...this.#choices.flatMap(({ credentials }) => credentials)]
    const byHand = world
      .published(region)
      .find(
        (credential) => credential.user.name === user && !includesCredential(chosen, credential),
      )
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
