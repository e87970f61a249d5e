import type { Call } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import type { World } from '../world/world.js'
import type { Claims, StartedCommand } from './commands.js'

/** Exception "third-hsm": lockstep assumes that AWS lists an HSM this soon after `CreateHsm` was sent. */
export const MAX_CREATE_LAG_MS = 15_000

/** Checks `dr failover --start`: a cold cluster gets two HSMs, and only if a person asks for them. */
export class Starts {
  /** Each `CreateHsm` that has made an HSM. */
  readonly #created = new Map<PlacedHsm, { call: Call; run: StartedCommand }>()
  /** When others last added an HSM to each cluster. */
  readonly #addedAt = new Map<string, number>()

  constructor(
    private readonly world: World,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Notes an HSM that others have added. */
  added({ clusterId }: PlacedHsm): void {
    this.#addedAt.set(clusterId, this.world.time.now())
  }

  /** Returns the run that has created an HSM, if any has. */
  creatorOf(hsm: PlacedHsm): StartedCommand | undefined {
    return this.#created.get(hsm)?.run
  }

  /** Checks a call right after its effect. */
  arrived(call: Call, run: StartedCommand): void {
    if (call.name !== 'CreateHsm' || call.outcome !== 'done') return
    const hsm = this.world.hsms.all.at(-1) as PlacedHsm
    const { clusterId } = hsm
    this.#created.set(hsm, { call, run })
    if (!this.#clustersOf(run).includes(clusterId))
      this.fail(`run ${call.pid} creates an HSM in ${clusterId} unasked`)
    if (this.world.hsms.in(clusterId).length > 2 && !this.#mayMiscount(clusterId, call, run))
      this.fail(`run ${call.pid} gives ${clusterId} more than two HSMs`)
  }

  /** Checks what a run has said in the end. */
  ended(run: StartedCommand, { summary }: Claims): void {
    const small = this.#clustersOf(run).find((id) => this.world.hsms.in(id).length < 2)
    if (summary === 'done' && small)
      this.fail(`run ${run.process.pid} is done, but ${small} has fewer than two HSMs`)
  }

  /** Exception "third-hsm": `CreateHsm` has no idempotency token, so a run can only count what AWS lists. */
  #mayMiscount(
    clusterId: string,
    { pid, region = '', sentAt }: Call,
    run: StartedCommand,
  ): boolean {
    const look = this.world.calls
      .matching({ pid, region, name: 'DescribeClusters' })
      .findLast((one) => one.sentAt < sentAt)
    if ((this.#addedAt.get(clusterId) ?? -1) >= (look?.sentAt ?? 0)) return true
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
