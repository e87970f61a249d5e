import type { Place } from '../aws/aws.js'
import { showCluster } from '../clusters/cluster.js'
import { cached } from '../common/cached.js'
import { LockstepError, orError } from '../common/errors.js'
import { type HsmUserRef, userKey } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { Secret } from '../common/secret.js'
import { cutShort } from '../common/text.js'
import type { PasswordSource } from '../family/family.js'
import { type AdminPassword, readPassword } from '../family/password-source.js'
import type { HsmSession } from '../hsm/hsm-client.js'
import type { Target } from '../hsm/target.js'
import { logIn, refusedError, remember } from '../rotation/login-guard.js'
import { damageError, readState } from '../rotation/region.js'
import { ADMIN_PASSWORD, ifRunning, wasRefused } from '../state/document.js'
import type { StoredState } from '../state/stored-state.js'
import type { Clones } from './clones.js'

const PROMPT: PasswordSource = { kind: 'prompt', value: '' }
const LOCK_HINT = 'A few more failed logins would lock the admin, so correct its password first.'
const RETRY_HINT = 'To try once more, leave out --yes and answer the question.'

/** Who acts in a sync, if that isn't the admin of lockstep.yaml. */
export interface AdminOptions {
  /** Without a family, it's `admin` by default. */
  readonly admin?: HsmUserRef | undefined
  /** Without one, the password comes from lockstep.yaml if the admin does, or else from a prompt. */
  readonly adminPasswords?: readonly AdminPassword[] | undefined
  /** Whether `confirm` asks a person, whose yes allows one more login of an admin that was refused. */
  readonly asksPerson?: boolean | undefined
}

/** Logs in the admins of one sync. A family's state remembers a refusal. The methods throw `LockstepError`. */
export class SyncAdmins {
  readonly #passwords = new Map<string, Promise<Secret>>()
  readonly #states = new Map<RegionName, StoredState>()

  constructor(
    private readonly clones: Clones,
    private readonly options: AdminOptions,
  ) {}

  /** Returns who acts on a target, and where its password comes from. */
  adminOf(target: Target): { user: HsmUserRef; source: PasswordSource } {
    const { admin, adminPasswords = [] } = this.options
    const member = this.clones.family?.settings.members.find(
      ({ clusterId }) => clusterId === target.clusterId,
    )
    const user = admin ?? member?.admin ?? { type: 'CO', name: 'admin' }
    const flag =
      adminPasswords.findLast(({ clusterId }) => clusterId === target.clusterId) ??
      adminPasswords.findLast(({ clusterId }) => clusterId === null)
    const usual = member?.admin.name === user.name ? member.adminPassword : PROMPT
    return { user, source: flag?.source ?? usual }
  }

  /**
   * Reads the family's states, and checks that nothing in them forbids a login on these targets.
   * @returns a sentence for each cluster that has refused its admin
   */
  async checkStates(targets: readonly Target[]): Promise<string[]> {
    const { family } = this.clones
    if (family === null) return []
    const refusals = new Set<string>()
    this.#states.clear()
    for (const target of targets) {
      const state = this.#states.get(target.region) ?? (await readState(family, target.region))
      this.#states.set(target.region, state)
      const damage = damageError(family, state)
      if (damage) throw damage
      const lease = ifRunning(state.document.lease, family.clock.now())
      if (lease) {
        throw new LockstepError('IN_USE', `${family.settings.name} is in use by ${lease.holder}`, {
          hints: [family.commandLine('status')],
        })
      }
      const { user } = this.adminOf(target)
      if (!wasRefused(state.document, target.clusterId, { user, password: ADMIN_PASSWORD }))
        continue
      const refusal = `${showCluster(target)} refused the last login of ${userKey(user)}`
      if (!this.options.asksPerson)
        throw new LockstepError('ADMIN_REFUSED', refusal, { hints: [LOCK_HINT, RETRY_HINT] })
      refusals.add(`${refusal}. ${LOCK_HINT}`)
    }
    for (const state of this.#states.values()) await state.requireWritable()
    return [...refusals]
  }

  /** Targets with the same admin and source share one read. The name of a secret means one in each Region. */
  readPassword(target: Target): Promise<Secret> {
    const { operator, aws, targets } = this.clones
    const { user, source } = this.adminOf(target)
    const sharing = targets
      .filter(
        (other) =>
          this.adminOf(other).source === source && this.adminOf(other).user.name === user.name,
      )
      .filter((other) => source.kind !== 'secretsmanager' || other.clusterId === target.clusterId)
    const clusterIds = new Set(sharing.map(({ clusterId }) => clusterId))
    const label = `the password of ${user.name} (${cutShort([...clusterIds], ', ', 1)})`
    return cached(this.#passwords, label, () =>
      readPassword(source, { label, operator, aws, place: placeOf(this.clones, target) }),
    )
  }

  /** Logs in on one target after the other, so that a wrong password costs one failed login. */
  async logIn(session: HsmSession, targets: readonly Target[]): Promise<void> {
    const { operator, family } = this.clones
    for (const target of targets) {
      const login = { user: this.adminOf(target).user, password: await this.readPassword(target) }
      if (await logIn(operator, session, target, login)) continue
      await this.#remember(target, true)
      const hints = family ? [LOCK_HINT, RETRY_HINT] : [LOCK_HINT]
      throw new LockstepError('ADMIN_REFUSED', refusedError(target, login).message, { hints })
    }
    for (const target of targets) await this.#remember(target, false)
  }

  /** A state that can't be written mustn't hide what the login has shown. */
  async #remember(target: Target, isRefused: boolean): Promise<void> {
    const state = this.#states.get(target.region)
    if (state === undefined) return
    const standIn = { user: this.adminOf(target).user, password: ADMIN_PASSWORD }
    const error = await orError(
      remember({ state, clusterId: target.clusterId }, standIn, isRefused),
    )
    if (error)
      this.clones.operator.report({
        type: 'warning',
        message: `The state doesn't record this login: ${error.message}`,
      })
  }
}

/** Returns a target's Region, with the identity that has listed its cluster. */
export function placeOf({ clusters }: Clones, { clusterId, region }: Target): Place {
  const cluster = clusters.find((listed) => listed.clusterId === clusterId)
  return { region, profile: cluster?.profile ?? undefined, roleArn: cluster?.roleArn }
}
