import { type Call, HSM_WRITES } from '../world/calls.js'
import { ADMIN_STATE, isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'

/** How long a run may miss a takeover: it trusts a read of its lease for 5 s, and reads can lag. */
const MAX_UNAWARE_MS = 5_000 + MAX_READ_LAG_MS

/**
 * Checks that two runs never write to HSMs at once, on which promise 1 rests. It looks at the order
 * of the writes, since few such scenarios would end with a wrong password.
 */
export class TakeoverChecker {
  /** The last lease of each state in each Region. */
  readonly #leases = new Map<string, { holder: string; pid: number }>()
  /**
   * When each run lost its lease in each Region. A stage may end although another Region's is gone.
   */
  readonly #lostAt = new Map<string, number>()
  /** Every name under which a lease was taken, each with its Region. */
  readonly #holders = new Set<string>()
  /** The last write to an admin on each cluster. */
  readonly #adminWrites = new Map<string | undefined, Call>()

  constructor(
    private readonly world: World,
    private readonly fail: (reason: string) => void,
  ) {}

  /** Checks a call right after its effect. */
  onCall(call: Call): void {
    if (call.name === 'PutSecretValue') this.#recordLease(call)
    if (!HSM_WRITES.includes(call.name)) return
    const { pid, sentAt, region, clusterId, user } = call
    if (sentAt > (this.#lostAt.get(`${pid} ${region}`) ?? Infinity) + MAX_UNAWARE_MS)
      this.fail(`run ${pid} changes ${user} long after it was taken over`)
    if (!isAdminName(user)) return
    const last = this.#adminWrites.get(clusterId)
    if (last && last.sentAt > sentAt)
      this.fail(`run ${last.pid} has changed an admin while a write of run ${pid} was on its way`)
    this.#adminWrites.set(clusterId, call)
  }

  /** Tells whether another run has taken a Region's lease since this run had it. */
  hasLostLease(pid: number, region: string): boolean {
    return this.#lostAt.has(`${pid} ${region}`)
  }

  #recordLease({ pid, region = '', secret }: Call): void {
    if (secret !== STATE && secret !== ADMIN_STATE) return
    const key = `${region} ${secret}`
    const last = this.#leases.get(key)
    const holder = this.world.state(region, secret)?.lease?.holder
    if (holder === undefined || holder === last?.holder) return
    if (last) this.#lostAt.set(`${last.pid} ${region}`, this.world.time.now())
    // For the clusters that it has started, a failover plans again, and takes a lease under a new
    // name.
    if (!this.#holders.has(`${holder} ${region}`)) this.#lostAt.delete(`${pid} ${region}`)
    this.#holders.add(`${holder} ${region}`)
    this.#leases.set(key, { holder, pid })
  }
}
