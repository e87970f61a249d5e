import { groupBy } from '../core/collections.js'
import { catchExpected, LockstepError } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import {
  findUser,
  type HsmUserRef,
  isReservedUser,
  sameName,
  sameUser,
} from '../core/model/hsm-user.js'
import { formatList, shortenList } from '../core/text/format.js'
import type { Secret } from '../core/text/secret.js'
import { AdminPasswords } from '../family/context/admin-passwords.js'
import { adminOf } from '../family/context/family.js'
import { clearAdminRefusal, logInAdmin, requireAdminAllowed } from '../family/logins/admin-login.js'
import type { AdminLoginCluster, AdminScope } from '../family/logins/admin-scope.js'
import { readAdminPasswords, readAdminState } from '../family/logins/admin-state.js'
import { needsNewPassphrase } from '../family/logins/login.js'
import { type AdminPasswordFlag, PROMPT_SOURCE } from '../family/settings/password-source.js'
import { liveLease } from '../family/state/lease.js'
import type { StoredState } from '../family/state/stored-state.js'
import type { HsmSession, UserListing } from '../hsm/api/hsm-client.js'
import { formatTarget, type Target } from '../hsm/api/target.js'
import { describeRequiredSigners, type RequiredSigners } from '../hsm/approvals/signers.js'
import { requireAdmin } from '../hsm/users/listed-users.js'
import type { ClonesContext } from './clones.js'
import { confirmLockoutRisk } from './lockout-risk.js'

/**
 * The flags of the `users` commands that override the admin of lockstep.yaml, or the admin's
 * password.
 */
export interface AdminOptions {
  /** The admin to log in as. Defaults to the family's admin or, without a family, to `admin`. */
  readonly admin?: HsmUserRef | undefined
  /**
   * The sources from `--admin-password`. By default, lockstep.yaml's admin gets its password as
   * `admin-password` says, and any other admin's password is prompted for.
   */
  readonly adminPasswords?: readonly AdminPasswordFlag[] | undefined
}

/**
 * Chooses the admin who acts on each cluster of one `users` command, and logs that admin in. The
 * methods throw `LockstepError`.
 */
export class ActingAdmins {
  readonly #scope: AdminScope
  readonly #states = new Map<RegionName, StoredState>()

  constructor(
    private readonly clones: ClonesContext,
    private readonly options: AdminOptions,
  ) {
    const { family, io, aws } = clones
    const clusters = clones.clusters.map((cluster) => this.clusterOf(cluster))
    const name =
      family?.settings.name ??
      shortenList(
        clusters.map(({ clusterId }) => clusterId),
        ', ',
        1,
      )
    const adminPasswords = new AdminPasswords(name, clusters, options.adminPasswords ?? [], {
      io,
      aws,
      init: family?.command('init'),
    })
    // `admin-state` doesn't apply if `--admin` names another admin than the family's.
    const isFamilyAdmin = clusters.every(({ clusterId, admin }) =>
      sameUser(admin, adminOf(family, clusterId)),
    )
    const adminContext = family && isFamilyAdmin ? family.adminContext : null
    this.#scope = { ...clones, adminPasswords, adminContext, retry: false }
  }

  /**
   * Returns a target's cluster, with the AWS identity that listed it and the admin to use there.
   */
  clusterOf({ clusterId, region }: Pick<Target, 'clusterId' | 'region'>): AdminLoginCluster {
    const { clusters, family } = this.clones
    const listed = clusters.find((cluster) => cluster.clusterId === clusterId)
    const member = family?.settings.members.find((cluster) => cluster.clusterId === clusterId)
    const admin = this.options.admin ?? adminOf(family, clusterId)
    const adminPassword = member?.admin.name === admin.name ? member.adminPassword : PROMPT_SOURCE
    const identity = { profile: listed?.profile ?? undefined, roleArn: listed?.roleArn }
    const state = this.#states.get(region) ?? null
    const targets = this.clones.targets.filter((target) => target.clusterId === clusterId)
    return { clusterId, region, ...identity, admin, adminPassword, state, targets }
  }

  /**
   * Checks that this user is one that a `users` command may change.
   * @throws {LockstepError} `USER_NOT_ROTATABLE` for AWS's own users, and for the acting admin
   */
  requireOrdinaryUser(user: HsmUserRef, listings: readonly UserListing[]): void {
    if (isReservedUser(user))
      throw new LockstepError('USER_NOT_ROTATABLE', `AWS manages ${user.name}`)
    if (!listings.some(({ target }) => sameName(this.clusterOf(target).admin.name, user.name)))
      return
    throw new LockstepError(
      'USER_NOT_ROTATABLE',
      `${user.name} is the acting admin, and can't be changed by itself`,
      "Name another admin with --admin, and give that admin's password.",
    )
  }

  /**
   * Checks that the admin may log in on the targets of these listings, and can change a user there.
   * @param quorumOf gives the number of admins who must approve on a target
   * @returns the plan's notes on who must sign
   */
  async requireCanChangeUsers(
    listings: readonly UserListing[],
    quorumOf: (target: Target) => Promise<number>,
  ): Promise<string[]> {
    const { family } = this.clones
    const signers: RequiredSigners[] = []
    for (const listing of listings) {
      const { target, users } = listing
      const { admin } = this.clusterOf(target)
      // The remedy of `requireAdmin` is to edit lockstep.yaml, which these commands don't need.
      if (!findUser(users, admin)) {
        const names = users.filter(({ type }) => type === 'CO').map(({ name }) => name)
        throw new LockstepError(
          'USER_NOT_FOUND',
          `${formatTarget(target)} has no admin named ${admin.name}`,
          `In --admin, name ${formatList(names, 'or')}, and give that admin's password.`,
        )
      }
      signers.push(
        ...requireAdmin(listing, admin, await quorumOf(target), family?.settings.signers),
      )
    }
    await this.#checkStates(listings.map(({ target }) => target))
    return describeRequiredSigners(signers, 1)
  }

  /**
   * Reads the family's states, and throws if they forbid a login on these targets, for example
   * because another run has the lease, or the admin's password was refused earlier.
   *
   * With `--cluster`, without lockstep.yaml, or before the state has a passphrase, there is nowhere
   * to record a refusal. Each command may then cost the admin another failed login.
   */
  async #checkStates(targets: readonly Target[]): Promise<void> {
    const { family } = this.clones
    if (family === null) return
    const { settings } = family
    for (const region of new Set(targets.map((target) => target.region))) {
      const state = await family.states.read(region)
      const lease = liveLease(state.document, family.clock.now())
      if (lease) {
        throw new LockstepError('IN_USE', `${settings.name} is in use by ${lease.holder}`, {
          instruction: 'Wait until that run has ended. To see how far it is:',
          command: family.command('status'),
        })
      }
      if (needsNewPassphrase(settings, state)) continue
      await state.requireWritable()
      this.#states.set(region, state)
    }
    for (const [target] of groupByCluster(targets))
      await requireAdminAllowed(this.#scope, this.clusterOf(target))
  }

  /** Returns the passwords of a target's admins. It prompts only the first time. */
  async readPasswords(target: Target): Promise<Secret[]> {
    const cluster = this.clusterOf(target)
    return readAdminPasswords(this.#scope, cluster, await readAdminState(this.#scope, cluster))
  }

  /**
   * Logs the admins in, and stops at the first refusal.
   * @param allowedTargets targets that have passed `requireCanChangeUsers`
   */
  async logIn(session: HsmSession, allowedTargets: readonly Target[]): Promise<void> {
    const scope: AdminScope = {
      ...this.#scope,
      // The count of failed logins is read each time, since an admin may need several tries.
      async beforeLogin(target, admin) {
        const users = await session.listUsers(target)
        await confirmLockoutRisk(scope.io, { target, users }, admin)
      },
    }
    for (const targets of groupByCluster(allowedTargets))
      await logInAdmin(scope, session, this.clusterOf(targets[0]), targets)
  }

  /** Forgets the admins' passwords, so that a person can type them again after a typo. */
  forgetPasswords(): void {
    this.#scope.adminPasswords.forget()
  }

  /**
   * Clears the recorded refusal of an admin whose password was just set and verified on a target,
   * so that other commands try that admin's stored password again. If the state can't be written,
   * they still ask for `--retry`. It does nothing for a crypto user.
   */
  async forgetRefusalOf(user: HsmUserRef, target: Target): Promise<void> {
    if (user.type === 'CU') return
    const cluster = { ...this.clusterOf(target), admin: user }
    await catchExpected(clearAdminRefusal(this.clones.family, cluster))
  }
}

function groupByCluster(targets: readonly Target[]): Iterable<readonly [Target, ...Target[]]> {
  return groupBy(targets, ({ clusterId }) => clusterId).values()
}
