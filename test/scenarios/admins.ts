import type { ClusterId } from '../../src/core/ids.js'
import { Secret } from '../../src/core/text/secret.js'
import { hasPassword, isSameHash } from '../../src/simulator/hsm/user.js'
import { type Call, HSM_WRITES } from '../world/calls.js'
import type { PlacedHsm } from '../world/hsms.js'
import { ADMIN, ADMIN_PASSWORD, ADMIN_SECRET, ADMIN_STATE, SECOND_ADMIN } from '../world/layout.js'
import type { World } from '../world/world.js'
import { MAX_READ_LAG_MS } from '../world/world.js'
import type { StartedCommand } from './commands.js'
import type { Violation } from './violation.js'

/** No HSM ever has this password. */
export const WRONG_ADMIN_PASSWORD = new Secret('not-the-admins')

const ADMINS = [ADMIN, SECOND_ADMIN]

/** Checks the promises for the two admins, by `admin-state`, the admin's secret and the HSMs. */
export class Admins {
  /** The HSMs that have joined a cluster, and missed a change of its admins. */
  readonly #strays = new Set<PlacedHsm>()
  /** When a person last put a wrong password into the admin's secret. */
  spoiledAt = 0
  /** The run of `rotate admin` that has last written to each Region. */
  readonly #holders = new Map<string, StartedCommand>()
  /** When each new HSM was added, in milliseconds since 1970. */
  readonly #addedAt = new Map<PlacedHsm, number>()

  constructor(
    private readonly world: World,
    private readonly fail: (promise: Violation['promise'], reason: string) => void,
  ) {}

  /** Notes an HSM that AWS has just added. */
  added(added: PlacedHsm): void {
    this.#addedAt.set(added, this.world.time.now())
    const [first = added] = this.world.hsms.in(added.clusterId)
    if (!ADMINS.every((name) => isSameHash(hashOf(first, name), hashOf(added, name))))
      this.#strays.add(added)
  }

  /** Checks a call about an admin, `admin-state` or the admin's secret, right after its effect. */
  arrived(call: Call, run: StartedCommand): void {
    const isHsmWrite = HSM_WRITES.includes(call.name)
    if (isHsmWrite) this.#hsmWritten(call, run)
    if (isHsmWrite || call.name === 'PutSecretValue') this.#inspect(call.region ?? '')
    if (call.name === 'PutSecretValue' && call.outcome === 'done' && run.command === 'admin')
      this.#holders.set(call.region ?? '', run)
    if (call.name !== 'login') return
    const locked = this.#hsmsIn(call.clusterId).find(
      ({ hsm }) => hsm.findByName(call.user ?? '')?.locked,
    )
    if (locked) this.fail(5, `run ${call.pid} has locked ${call.user} on ${locked.hsmId}`)
  }

  /** Promise 3: after `rotate admin` is done, a Region's HSMs and its secret have the new passwords. */
  requireRotated(region: string, run: StartedCommand): void {
    // What a run says can be outdated if another has taken the Region since.
    if (this.#holders.get(region) !== run) return
    const desired = this.world.state(region, ADMIN_STATE)?.decisions.at(-1)?.generation
    const hsms = this.world.hsms
      .in(region)
      .filter((hsm) => (this.#addedAt.get(hsm) ?? 0) < run.startedAt)
    for (const name of ADMINS) {
      const password = this.#passwordIn(region, desired, name)
      if (!password || password.equals(ADMIN_PASSWORD) || !this.#accept(hsms, name, password))
        this.fail(3, `run ${run.process.pid} is done, but ${name} isn't rotated in ${region}`)
    }
    const published = this.world.cloud.read(region, ADMIN_SECRET)
    const isSpoiled = this.spoiledAt >= run.startedAt - MAX_READ_LAG_MS
    if (!isSpoiled && published !== this.#passwordIn(region, desired, ADMIN)?.reveal())
      this.fail(3, `run ${run.process.pid} is done, but the admin's secret in ${region} is old`)
  }

  /** Exception "stranded-hsm": an HSM that has joined with older passwords of the admins must be replaced. */
  findStranded(): PlacedHsm[] {
    return [...this.#strays].filter(
      ({ region, clusterId }) =>
        !this.#knownOn(region, clusterId).some(({ name, password }) =>
          this.world.hsms.accept(name, password, clusterId),
        ),
    )
  }

  /** Whether any HSM has missed a change of the admins, even if it has been replaced since. */
  get hasHadStray(): boolean {
    return this.#strays.size > 0
  }

  /** Exception "cold-admin": a cold cluster can't be asked, so a wrong `admin-password` is adopted for it. */
  hasAdoptedWrong(region: string, clusterId: ClusterId): boolean {
    const wasCold = this.world.hsms.in(clusterId).every((hsm) => this.#addedAt.has(hsm))
    const known = this.#knownOn(region, clusterId)
    return wasCold && known.some(({ password }) => password.equals(WRONG_ADMIN_PASSWORD))
  }

  #hsmWritten(
    { pid, user = '', actor, region = '', clusterId, hsmIds }: Call,
    run: StartedCommand,
  ): void {
    if (run.command !== 'admin') this.fail(6, `run ${pid} changes ${user}`)
    if (actor === user) this.fail(5, `${user} changes its own password in run ${pid}`)
    const generations = this.world.state(region, ADMIN_STATE)?.generations ?? []
    const stored = generations.flatMap(({ passwords }) => passwords[`CO:${user}`] ?? [])
    for (const placed of this.#hsmsIn(clusterId)) {
      if ((this.#addedAt.get(placed) ?? 0) >= run.startedAt && !hsmIds?.includes(placed.hsmId))
        this.#strays.add(placed)
      const admin = placed.hsm.findByName(user)
      const original = placed.hsm.originalUsers.find(({ name }) => name === user)
      if (admin === undefined || admin.password === original?.password) continue
      if (!stored.some((password) => hasPassword(admin, password)))
        this.fail(2, `admin-state in ${region} lacks the password of ${user} on ${placed.hsmId}`)
    }
  }

  /** Promise 1: a Region always knows an admin of each of its clusters, and all that it knows is true. */
  #inspect(region: string): void {
    const { settings, cloud } = this.world
    for (const { clusterId } of settings.members.filter((member) => member.region === region)) {
      const known = this.#knownOn(region, clusterId)
      if (known.length === 0) {
        // A person who has spoiled the secret puts the first password back.
        const password = new Secret(cloud.read(region, ADMIN_SECRET) ?? '')
        const isSpoiled = password.equals(WRONG_ADMIN_PASSWORD)
        known.push({ name: ADMIN, password: isSpoiled ? ADMIN_PASSWORD : password })
      }
      const hsms = this.#hsmsIn(clusterId)
      // A cold cluster will start with the first password. All its HSMs may also have joined during a run.
      const wrong = known.find(({ name, password }) =>
        hsms.length > 0
          ? !this.#accept(hsms, name, password)
          : !password.equals(ADMIN_PASSWORD) && !this.world.hsms.accept(name, password, clusterId),
      )
      if (wrong && !this.hasAdoptedWrong(region, clusterId))
        this.fail(1, `${clusterId} refuses the password of ${wrong.name} that ${region} knows`)
    }
  }

  #knownOn(region: string, clusterId: ClusterId): { name: string; password: Secret }[] {
    if (!this.world.settings.adminState) return []
    const users = this.world.state(region, ADMIN_STATE)?.clusters[clusterId]?.users
    return ADMINS.flatMap((name) => {
      const password = this.#passwordIn(region, users?.[`CO:${name}`]?.generation, name)
      return password ? { name, password } : []
    })
  }

  #passwordIn(region: string, generation: string | null | undefined, name: string): Secret | null {
    const generations = this.world.state(region, ADMIN_STATE)?.generations
    const password = generations?.find(({ id }) => id === generation)?.passwords[`CO:${name}`]
    return password === undefined ? null : new Secret(password)
  }

  #accept(hsms: readonly PlacedHsm[], name: string, password: Secret): boolean {
    return hsms.every(({ hsmId }) => this.world.hsms.accept(name, password, hsmId))
  }

  #hsmsIn(place: string | undefined): PlacedHsm[] {
    return this.world.hsms.in(place).filter((hsm) => !this.#strays.has(hsm))
  }
}

function hashOf({ hsm }: PlacedHsm, name: string) {
  return hsm.findByName(name)?.password ?? null
}
