import type { Call } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import type { World } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'
import { keysSeenBy } from './key-checker.js'

/** A switch from one alternating user to the other, in one Region. */
interface UserSwitch {
  readonly former: string
  /** The run that has published the next user. */
  readonly run: StartedCommand
  /** The references of the keys that applications saw as the former user, until their restart. */
  keys: Map<PlacedHsm, string[]>
}

/**
 * Checks that a run that finishes a switch of alternating users has shared the keys, or says that
 * it hasn't (promise 3).
 */
export class UserSwitchChecker {
  /** The user that each Region has published, after lockstep's last write there. */
  readonly #users = new Map<string, string | undefined>()
  readonly #open = new Map<string, UserSwitch>()
  readonly #finished: (UserSwitch & { region: string; next: string; by: StartedCommand })[] = []
  /** When the shares of a cluster were last removed by hand. */
  readonly unsharedAt = new Map<string, number>()

  constructor(
    private readonly world: World,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes a call right after its effect. */
  onCall({ name, region = '' }: Call, run: StartedCommand): void {
    const { world } = this
    if (!world.settings.alternate || (name !== 'PutSecretValue' && name !== 'after-change')) return
    const former = this.#users.get(region)
    const next = world.published(region)[0]?.user.name
    this.#users.set(region, next)
    if (former && next !== former)
      this.#open.set(region, { former, run, keys: this.#referencesSeenBy(former, region) })

    const open = this.#open.get(region)
    if (open === undefined || next === undefined) return
    if (name === 'after-change' && run.process.state === 'running')
      open.keys = this.#referencesSeenBy(open.former, region)
    if (world.state(region)?.changing) return
    this.#open.delete(region)
    this.#finished.push({ ...open, region, next, by: run })
  }

  /** Checks the switches that a run has finished without reporting a problem with keys. */
  onRunEnd(run: StartedCommand, { withKeys, summary }: Claims): void {
    if (summary === 'not done') return
    const finishedByRun = this.#finished.filter(
      ({ by, region }) => by === run && withKeys.includes(region),
    )
    // Exception "inactive-keys": if a rotation had no password to adopt, a run that finishes it
    // can't log in as the former user. A repair or resume must say so.
    const isRepair = run.command === 'repair' || run.command === 'resume'
    const sharable = finishedByRun.filter(({ region, run: first }) => {
      const last = this.world.state(region)?.decisions.at(-1)
      return isRepair || first === run || last?.kind !== 'rotate' || last.previous !== undefined
    })
    for (const { region, next, keys, run: first } of sharable) {
      for (const [hsm, references] of this.#referencesSeenBy(next, region)) {
        const wasUnshared = (this.unsharedAt.get(hsm.clusterId) ?? 0) >= first.startedAt
        const lost = keys
          .get(hsm)
          ?.find((reference) => !references.includes(reference) && hsm.hsm.keys.has(reference))
        if (lost && !wasUnshared && !run.skip.includes(hsm.hsmId))
          this.fail(
            `run ${run.process.pid} doesn't say that ${next} can't see ${lost} on ${hsm.hsmId}`,
          )
      }
    }
  }

  #referencesSeenBy(name: string, region: string): Map<PlacedHsm, string[]> {
    const active = this.world.hsms.in(region).filter(({ state }) => state === 'ACTIVE')
    return new Map(
      active.map((hsm) => [hsm, keysSeenBy([name], hsm).map(({ reference }) => reference)]),
    )
  }
}
