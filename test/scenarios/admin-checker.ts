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

/** A password that no HSM ever has. */
export const WRONG_ADMIN_PASSWORD = new Secret('not-the-admins')

const ADMINS = [ADMIN, SECOND_ADMIN]

/**
 * Checks the promises for the two admins, by comparing `admin-state` and the admin's secret with
 * the HSMs.
 */
export class AdminChecker {
  /** The HSMs that have joined a cluster, and missed a change of its admins. */
  readonly #outdatedHsms = new Set<PlacedHsm>()
  /** When a person last put a wrong password into the admin's secret. */
  secretCorruptedAt = 0
  /** The run of `rotate admin` that has last written to each Region. */
  readonly #lastWriters = new Map<string, StartedCommand>()
  /** When each new HSM was added, in milliseconds since 1970. */
  readonly #addedAt = new Map<PlacedHsm, number>()

  constructor(
    private readonly world: World,
    private readonly fail: (promise: Violation['promise'], reason: string) => void,
  ) {}

  /** Notes an HSM that AWS has just added. */
  onHsmAdded(newHsm: PlacedHsm): void {
    this.#addedAt.set(newHsm, this.world.time.now())
    const siblings = this.world.hsms.in(newHsm.clusterId).filter((hsm) => hsm !== newHsm)
    const isLikeCurrent = this.#upToDateHsmsIn(newHsm.clusterId).some(
      (hsm) =>
        hsm !== newHsm &&
        ADMINS.every((name) => isSameHash(hashOf(hsm, name), hashOf(newHsm, name))),
    )
    if (siblings.length > 0 && !isLikeCurrent) this.#outdatedHsms.add(newHsm)
  }

  /** Checks a call about an admin, `admin-state` or the admin's secret, right after its effect. */
  onCall(call: Call, run: StartedCommand): void {
    const isHsmWrite = HSM_WRITES.includes(call.name)
    if (isHsmWrite) this.#onHsmWrite(call, run)
    if (isHsmWrite || call.name === 'PutSecretValue') this.#checkInvariants(call.region ?? '')
    if (call.name === 'PutSecretValue' && call.outcome === 'done' && run.command === 'admin')
      this.#lastWriters.set(call.region ?? '', run)
    if (call.name !== 'login') return
    const locked = this.#upToDateHsmsIn(call.clusterId).find(
      ({ hsm }) => hsm.findByName(call.user ?? '')?.locked,
    )
    if (locked) this.fail(5, `run ${call.pid} has locked ${call.user} on ${locked.hsmId}`)
  }

  /**
   * Checks that a Region's HSMs and its secret have the new passwords, after `rotate admin` has
   * said that it's done (promise 3).
   */
  requireRotated(region: string, run: StartedCommand): void {
    // What a run says can be outdated if another has taken the Region since.
    if (this.#lastWriters.get(region) !== run) return
    const desired = this.world.state(region, ADMIN_STATE)?.decisions.at(-1)?.generation
    const hsms = this.world.hsms
      .in(region)
      .filter((hsm) => (this.#addedAt.get(hsm) ?? 0) < run.startedAt)
    for (const name of ADMINS) {
      const password = this.#passwordIn(region, desired, name)
      if (!password || password.equals(ADMIN_PASSWORD) || !this.#allAccept(hsms, name, password))
        this.fail(3, `run ${run.process.pid} is done, but ${name} isn't rotated in ${region}`)
    }
    const published = this.world.cloud.read(region, ADMIN_SECRET)
    const isCorrupted = this.secretCorruptedAt >= run.startedAt - MAX_READ_LAG_MS
    if (!isCorrupted && published !== this.#passwordIn(region, desired, ADMIN)?.reveal())
      this.fail(3, `run ${run.process.pid} is done, but the admin's secret in ${region} is old`)
  }

  /**
   * Returns the outdated HSMs whose cluster accepts none of the stored admins' passwords.
   * Exception "stranded-hsm": an HSM that has joined with older passwords of the admins must be
   * replaced.
   */
  findStranded(): PlacedHsm[] {
    return [...this.#outdatedHsms].filter(
      ({ region, clusterId }) =>
        !this.#storedAdminsOf(region, clusterId).some(({ name, password }) =>
          this.world.hsms.accept(name, password, clusterId),
        ),
    )
  }

  /** Whether any HSM has missed a change of the admins, even if it has been replaced since. */
  get hasHadOutdatedHsm(): boolean {
    return this.#outdatedHsms.size > 0
  }

  /**
   * Tells whether `admin-state` has `WRONG_ADMIN_PASSWORD` for a cluster that was cold.
   * Exception "cold-admin": a cold cluster can't be asked, so a wrong `admin-password` is adopted
   * for it.
   */
  hasAdoptedWrongPassword(region: string, clusterId: ClusterId): boolean {
    const wasCold = this.world.hsms.in(clusterId).every((hsm) => this.#addedAt.has(hsm))
    const known = this.#storedAdminsOf(region, clusterId)
    return wasCold && known.some(({ password }) => password.equals(WRONG_ADMIN_PASSWORD))
  }

  #onHsmWrite(
    { pid, user = '', actor, region = '', clusterId, hsmIds }: Call,
    run: StartedCommand,
  ): void {
    if (run.command !== 'admin') this.fail(6, `run ${pid} changes ${user}`)
    if (actor === user) this.fail(5, `${user} changes its own password in run ${pid}`)
    const generations = this.world.state(region, ADMIN_STATE)?.generations ?? []
    const stored = generations.flatMap(({ passwords }) => passwords[`CO:${user}`] ?? [])
    for (const placed of this.#upToDateHsmsIn(clusterId)) {
      if ((this.#addedAt.get(placed) ?? 0) >= run.startedAt && !hsmIds?.includes(placed.hsmId))
        this.#outdatedHsms.add(placed)
      const admin = placed.hsm.findByName(user)
      const original = placed.hsm.originalUsers.find(({ name }) => name === user)
      if (admin === undefined || admin.password === original?.password) continue
      if (!stored.some((password) => hasPassword(admin, password)))
        this.fail(2, `admin-state in ${region} lacks the password of ${user} on ${placed.hsmId}`)
    }
  }

  /**
   * Checks that a Region has an admin's password for each of its clusters, and that the HSMs accept
   * each password that it has for them (promise 1).
   */
  #checkInvariants(region: string): void {
    const { settings, cloud } = this.world
    for (const { clusterId } of settings.members.filter((member) => member.region === region)) {
      const known = this.#storedAdminsOf(region, clusterId)
      if (known.length === 0) {
        // A person who has corrupted the secret puts the first password back.
        const password = new Secret(cloud.read(region, ADMIN_SECRET) ?? '')
        const isCorrupted = password.equals(WRONG_ADMIN_PASSWORD)
        known.push({ name: ADMIN, password: isCorrupted ? ADMIN_PASSWORD : password })
      }
      const hsms = this.#upToDateHsmsIn(clusterId)
      // A cold cluster will start with the first password. All its HSMs may also have joined during
      // a run.
      const wrong = known.find(({ name, password }) =>
        hsms.length > 0
          ? !this.#allAccept(hsms, name, password)
          : !password.equals(ADMIN_PASSWORD) && !this.world.hsms.accept(name, password, clusterId),
      )
      if (wrong && !this.hasAdoptedWrongPassword(region, clusterId))
        this.fail(1, `${clusterId} refuses the password of ${wrong.name} that ${region} knows`)
    }
  }

  /** Returns the admins' passwords that `admin-state` records for a cluster. */
  #storedAdminsOf(region: string, clusterId: ClusterId): { name: string; password: Secret }[] {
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

  #allAccept(hsms: readonly PlacedHsm[], name: string, password: Secret): boolean {
    return hsms.every(({ hsmId }) => this.world.hsms.accept(name, password, hsmId))
  }

  #upToDateHsmsIn(place: string | undefined): PlacedHsm[] {
    return this.world.hsms.in(place).filter((hsm) => !this.#outdatedHsms.has(hsm))
  }
}

function hashOf({ hsm }: PlacedHsm, name: string) {
  return hsm.findByName(name)?.password ?? null
}
