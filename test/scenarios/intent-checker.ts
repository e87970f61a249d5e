import type { Credential } from '../../src/core/model/password.js'
import { includesCredential, includesCredentials } from '../../src/family/secrets/credentials.js'
import { type Call, HSM_WRITES } from '../world/calls.js'
import { isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import type { StartedCommand } from './commands.js'
import type { FailoverChecker } from './failover-checker.js'

/** A decision, as the checker saw it being made. */
interface ObservedDecision {
  /** The decision's time and generation, which identify it. */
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
 * Checks that each command leads to the password that the person intended, judging by the commands
 * and by what applications got. The other checkers compare the HSMs with the state, and so can't
 * see a wrong choice.
 */
export class IntentChecker {
  /** All decisions so far, oldest first. */
  readonly #decisions: ObservedDecision[] = []
  /** When each Region's secret was last written by a person or another tool. */
  readonly #overwrittenAt = new Map<string, number>()
  /** The passwords that Regions had before lockstep verified any of their clusters. */
  readonly #initialCredentials: Credential[] = []

  constructor(
    private readonly world: World,
    private readonly failovers: FailoverChecker,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes that a person or another tool has written a Region's secret. */
  onSecretOverwritten(region: string): void {
    this.#overwrittenAt.set(region, this.world.time.now())
  }

  /** Checks a call right after its effect. */
  onCall(call: Call, run: StartedCommand): void {
    if (call.name === 'PutSecretValue' && call.secret === STATE) this.#recordDecisions(call, run)
    if (HSM_WRITES.includes(call.name) && !isAdminName(call.user))
      this.#requireManualPasswordKept(call, run)
  }

  /** Checks what a Region has published after a run has said that it's done there. */
  onRepaired(region: string, run: StartedCommand): void {
    const published = this.world.published(region)
    const mistake = this.#findMistake(region, run, published)
    if (mistake) this.fail(`run ${run.process.pid} is a ${run.command}, but ${region} ${mistake}`)
  }

  /** Says what is wrong with the passwords that a Region has published, or returns null. */
  #findMistake(
    region: string,
    run: StartedCommand,
    published: readonly Credential[],
  ): string | null {
    const runDecision = this.#decisions.findLast((decision) => decision.run === run)
    if (run.command === 'rotate' || runDecision?.isRotation) {
      const older = this.#decisions.filter(
        (decision) => decision !== runDecision && decision.run.startedAt <= run.startedAt,
      )
      const used = [
        ...(runDecision?.before ?? published),
        ...older.flatMap(({ credentials }) => credentials),
      ]
      // A person may choose the password of a Region that the run can't see.
      const chosen = runDecision?.isPartial ? (run.next ?? []) : []
      return published.some(
        (credential) =>
          includesCredential(used, credential) && !includesCredential(chosen, credential),
      )
        ? 'has no new password'
        : null
    }
    if (run.command === 'rollback') return this.#findRollbackMistake(region, published)
    if (!includesCredentials(published, run.current ?? []))
      return 'lacks the password that was given'

    // Exception "later-wins": if Regions were cut off from each other, their clocks decide.
    const last = this.#decisions.at(-1)
    const isClear = this.#decisions.every((decision) => !decision.isPartial)
    if (!isClear || !last || !this.#decisionKeysIn(region).includes(last.key)) return null
    return includesCredentials(last.credentials, published)
      ? null
      : 'lacks the password that was last chosen'
  }

  #findRollbackMistake(region: string, published: readonly Credential[]): string | null {
    const keys = this.#decisionKeysIn(region)
    const rotations = keys.flatMap((key) =>
      this.#decisions.filter((decision) => decision.key === key && decision.isRotation),
    )
    const rotation = rotations.at(-1)
    if (rotation === undefined) return 'was never rotated'
    if (published.some((credential) => includesCredential(rotation.credentials, credential)))
      return 'keeps the new password'
    // Exception "skipped-previous": a rotation can't see what the Regions that it skips have by
    // then.
    const earlier = rotation.isPartial
      ? this.#decisions.flatMap(({ credentials }) => credentials)
      : []
    const isOverUnfinished = rotation.run.takeOver === true
    return includesCredentials(
      [...rotation.before, ...(isOverUnfinished ? earlier : [])],
      published,
    )
      ? null
      : 'lacks the password from before the rotation'
  }

  #recordDecisions({ region = '' }: Call, run: StartedCommand): void {
    const { world } = this
    const { clusters = {}, lastPublished } = world.state(region) ?? {}
    if (!Object.values(clusters).some(({ verifiedAt }) => verifiedAt))
      this.#initialCredentials.push(...world.credentialsOf(region, lastPublished))
    for (const { at, kind, generation } of world.state(region)?.decisions ?? []) {
      const key = `${at} ${generation}`
      if (this.#decisions.some((decision) => decision.key === key)) continue
      const isRotation = kind === 'rotate'
      if (isRotation && run.command !== 'rotate' && run.command !== 'job')
        this.fail(`run ${run.process.pid} is a ${run.command}, but rotates`)
      const credentials = world.credentialsOf(region, generation)
      const isPartial = this.failovers.leftOutBy(run).length > 0
      this.#decisions.push({
        key,
        run,
        isRotation,
        isPartial,
        credentials,
        before: this.#credentialsInUse(),
      })
    }
  }

  /**
   * Returns what any Region has published, and what people have named as current since the last
   * rotation.
   */
  #credentialsInUse(): Credential[] {
    const { world } = this
    const named = this.#decisions.filter(({ run }) => run.command !== 'rollback')
    const sinceRotation = named.slice(named.findLastIndex(({ isRotation }) => isRotation) + 1)
    return [
      ...world.settings.regions.flatMap((region) => [
        ...world.published(region),
        ...world.credentialsOf(region, world.state(region)?.lastPublished),
      ]),
      ...sinceRotation.flatMap(({ credentials }) => credentials),
    ]
  }

  /**
   * Checks that a write doesn't replace a password that was set by hand. Only a rotation may do
   * that, or a person who gives the right password.
   */
  #requireManualPasswordKept({ region = '', user, pid }: Call, run: StartedCommand): void {
    const { world } = this
    const isRotation = this.#decisions.some(
      (decision) => decision.run === run && decision.isRotation,
    )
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
    const chosen = [
      ...this.#initialCredentials,
      ...this.#decisions.flatMap(({ credentials }) => credentials),
    ]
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

  #decisionKeysIn(region: string): string[] {
    const decisions = this.world.state(region)?.decisions ?? []
    return decisions.map(({ at, generation }) => `${at} ${generation}`)
  }
}
