import { LockstepError } from '../common/errors.js'
import { type HsmUserRef, sameUser } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import { groupBy } from '../common/maps.js'
import { shortenList } from '../common/text.js'
import { type AdminCluster, AdminPasswords } from '../family/admin-passwords.js'
import { adminOf, type OpenFamily } from '../family/family.js'
import { type AdminPasswordFlag, PROMPT } from '../family/password-source.js'
import type { HsmSession } from '../hsm/hsm-client.js'
import type { Target } from '../hsm/target.js'
import {
  AdminGuard,
  adminRefusedError,
  isAdminRefused,
  sendAdminLogins,
} from '../regions/logins/admin-guard.js'
import { readAdminPasswords, readAdminState } from '../regions/logins/admin-state.js'
import { needsNewPassphrase } from '../regions/logins/login.js'
import { readValidState } from '../regions/region.js'
import { unlessExpired } from '../state/document.js'
import type { StoredState } from '../state/stored-state.js'
import type { OpenClones } from './clones.js'

/** The flags of `users sync` that override the admin of lockstep.yaml, or the admin's password. */
export interface AdminOptions {
  /** Defaults to the family's admin or, without a family, to the user named `admin`. */
  readonly admin?: HsmUserRef | undefined
  /**
   * The sources from `--admin-password`. By default, lockstep.yaml's admin gets its password as
   * `admin-password` says, and any other admin's password is prompted for.
   */
  readonly adminPasswords?: readonly AdminPasswordFlag[] | undefined
}

/**
 * Logs in as the admin on each cluster of one `users sync`. If the clusters belong to a family, a
 * refused login is recorded in its state. The methods throw `LockstepError`.
 */
export class SyncAdmins {
  readonly #passwords: AdminPasswords
  readonly #states = new Map<RegionName, StoredState>()

  constructor(
    private readonly clones: OpenClones,
    private readonly options: AdminOptions,
  ) {
    const { family, operator, aws } = clones
    const clusters = clones.clusters.map((cluster) => this.clusterOf(cluster))
    const name =
      family?.settings.name ??
      shortenList(
        clusters.map(({ clusterId }) => clusterId),
        ', ',
        1,
      )
    this.#passwords = new AdminPasswords(name, clusters, options.adminPasswords ?? [], {
      operator,
      aws,
      init: family?.initCommand(),
    })
  }

  /**
   * Returns a target's cluster, with the AWS identity that listed it and the admin to use there.
   */
  clusterOf({ clusterId, region }: Pick<Target, 'clusterId' | 'region'>): AdminCluster {
    const { clusters, family } = this.clones
    const listed = clusters.find((cluster) => cluster.clusterId === clusterId)
    const member = family?.settings.members.find((cluster) => cluster.clusterId === clusterId)
    const admin = this.options.admin ?? adminOf(family, clusterId)
    const adminPassword = member?.admin.name === admin.name ? member.adminPassword : PROMPT
    const identity = { profile: listed?.profile ?? undefined, roleArn: listed?.roleArn }
    return { clusterId, region, ...identity, admin, adminPassword }
  }

  /**
   * Reads the family's states, and throws if they forbid a login on these targets, for example
   * because another run has the lease, or the admin's password was refused earlier.
   */
  async checkStates(targets: readonly Target[]): Promise<void> {
    const { family } = this.clones
    if (family === null) return
    const { settings } = family
    for (const region of new Set(targets.map((target) => target.region))) {
      const state = await readValidState(family, region)
      const lease = unlessExpired(state.document.lease, family.clock.now())
      if (lease) {
        throw new LockstepError('IN_USE', `${settings.name} is in use by ${lease.holder}`, [
          family.commandLine('status'),
        ])
      }
      if (needsNewPassphrase(settings, state)) continue
      await state.requireWritable()
      this.#states.set(region, state)
    }
    for (const cluster of targets.map((target) => this.#withState(target))) {
      if (isAdminRefused(cluster) && !this.#passwords.isTyped(cluster))
        throw adminRefusedError(this.clones, cluster, false)
    }
  }

  /** Reads the password of a target's admin, unless it has been read already. */
  async readPassword(target: Target): Promise<void> {
    const cluster = this.#withState(target)
    const family = this.#withAdminState
    if (family) await readAdminPasswords(family, cluster, await readAdminState(family, cluster))
    else await this.#passwords.read(cluster)
  }

  /** Logs in on targets that `checkStates` has allowed, and stops at the first refusal. */
  async logIn(session: HsmSession, allowed: readonly Target[]): Promise<void> {
    for (const targets of groupBy(allowed, ({ clusterId }) => clusterId).values()) {
      const cluster = this.#withState(targets[0])
      if (this.#withAdminState) {
        await new AdminGuard(this.#withAdminState, false).logIn(session, cluster, targets)
      } else {
        const password = await this.#passwords.read(cluster)
        const isTyped = this.#passwords.isTyped(cluster)
        await sendAdminLogins(this.clones, session, cluster, { targets, password, isTyped })
      }
    }
  }

  /**
   * The family, if the admin's login comes from its `admin-state`. Null without `admin-state`, or
   * if `--admin` names another admin.
   */
  get #withAdminState(): OpenFamily | null {
    const { family } = this.clones
    const { admin } = this.options
    if (!family?.admins) return null
    return admin === undefined || sameUser(admin, family.settings.members[0].admin) ? family : null
  }

  #withState(target: Target) {
    return {
      ...this.clusterOf(target),
      state: this.#states.get(target.region) ?? null,
      targets: this.clones.targets.filter(({ clusterId }) => clusterId === target.clusterId),
    }
  }
}
