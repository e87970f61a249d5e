import type { Call } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import type { World } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'

/**
 * The longest time from sending `CreateHsm` until AWS lists the HSM.
 * Exception "third-hsm": lockstep assumes this limit, so the scenarios stay within it.
 */
export const MAX_CREATE_LAG_MS = 15_000

/**
 * Checks `dr failover --start`: a cold cluster gets two HSMs, and only if a person asks for them.
 */
export class ColdStartChecker {
  /** Each `CreateHsm` that has made an HSM. */
  readonly #created = new Map<PlacedHsm, { call: Call; run: StartedCommand }>()
  /** When others last added an HSM to each cluster. */
  readonly #addedAt = new Map<string, number>()

  constructor(
    private readonly world: World,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes an HSM that others have added. */
  onHsmAdded({ clusterId }: PlacedHsm): void {
    this.#addedAt.set(clusterId, this.world.time.now())
  }

  /** Returns the run that has created an HSM, if any has. */
  creatorOf(hsm: PlacedHsm): StartedCommand | undefined {
    return this.#created.get(hsm)?.run
  }

  /** Checks a call right after its effect. */
  onCall(call: Call, run: StartedCommand): void {
    if (call.name !== 'CreateHsm' || call.outcome !== 'done') return
    const hsm = this.world.hsms.all.at(-1) as PlacedHsm
    const { clusterId } = hsm
    this.#created.set(hsm, { call, run })
    if (!this.#clustersOf(run).includes(clusterId))
      this.fail(`run ${call.pid} creates an HSM in ${clusterId} unasked`)
    if (this.world.hsms.in(clusterId).length > 2 && !this.#mayMiscount(clusterId, call, run))
      this.fail(`run ${call.pid} gives ${clusterId} more than two HSMs`)
  }

  /** Checks that each cluster of `--start` has two HSMs if the run says that it's done. */
  onRunEnd(run: StartedCommand, { summary }: Claims): void {
    const smallCluster = this.#clustersOf(run).find((id) => this.world.hsms.in(id).length < 2)
    if (summary === 'done' && smallCluster)
      this.fail(`run ${run.process.pid} is done, but ${smallCluster} has fewer than two HSMs`)
  }

  /**
   * Tells whether a run may have missed an HSM that was being added.
   * Exception "third-hsm": `CreateHsm` has no idempotency token, so a run can only count what AWS
   * lists.
   */
  #mayMiscount(
    clusterId: string,
    { pid, region = '', sentAt }: Call,
    run: StartedCommand,
  ): boolean {
    const lastListing = this.world.calls
      .matching({ pid, region, name: 'DescribeClusters' })
      .findLast((call) => call.sentAt < sentAt)
    if ((this.#addedAt.get(clusterId) ?? -1) >= (lastListing?.sentAt ?? 0)) return true
    const creations = this.world.hsms.in(clusterId).flatMap((hsm) => this.#created.get(hsm) ?? [])
    if (creations.some((other) => other.run !== run && this.#overlap(run, other.run))) return true
    const late = creations.map(({ call }) => call).filter(({ fault }) => fault?.endsWith('late'))
    return late.some((a) =>
      late.some((b) => a !== b && Math.abs(a.sentAt - b.sentAt) < MAX_CREATE_LAG_MS),
    )
  }

  /** Tells whether each of two runs has made a call after the other has begun. */
  #overlap(a: StartedCommand, b: StartedCommand): boolean {
    const isLater = ({ process: { pid } }: StartedCommand, other: StartedCommand) =>
      this.world.calls.matching({ pid }).some(({ sentAt }) => sentAt > other.startedAt)
    return isLater(a, b) && isLater(b, a)
  }

  #clustersOf({ start = [] }: StartedCommand): string[] {
    return this.world.settings.members
      .filter(({ role, region }) => role === 'cold' && start.includes(region))
      .map(({ clusterId }) => clusterId)
  }
}
