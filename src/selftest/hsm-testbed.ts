import assert from 'node:assert/strict'
import {
  catchExpected,
  LockstepError,
  Message,
  Quotation,
  throwIfInterrupted,
} from '../core/errors/errors.js'
import { systemClock } from '../core/io/clock.js'
import type { GuardedIo } from '../core/io/interrupt-guard.js'
import { waitFor } from '../core/io/wait.js'
import type { Cluster } from '../core/model/cluster.js'
import { inactiveHsmError, inactiveHsms } from '../core/model/cluster-health.js'
import { findUser, type HsmUserRef } from '../core/model/hsm-user.js'
import { type Credential, generatePassword } from '../core/model/password.js'
import { Skip } from '../core/model/skip.js'
import type { Step } from '../core/steps/step.js'
import { formatList } from '../core/text/format.js'
import type { HsmClient, HsmSession, UtilityResult, UtilitySession } from '../hsm/api/hsm-client.js'
import { activeTargets, formatTarget, type Target } from '../hsm/api/target.js'
import { isBusyResult } from '../hsm/common/busy.js'
import { describeMissingOrLocked } from '../hsm/users/listed-users.js'
import { SkipTestError, type Testbed } from './assumption.js'
import { CreationWatcher } from './creation-watcher.js'
import { killUtility, sendDeleteUser } from './utility-commands.js'

/** The options that send a command at once, without a check before it. */
export const SEND = { beforeSend: async () => undefined }

/** The reason for skipping a test that needs a clone. */
export const NO_CLONE = 'no second --cluster names a clone'

/** How long the selftest waits for the HSMs to end a session whose process it has killed. */
export const KILLED_SESSION_LIMIT_MS = 10 * 60_000
const DELETION_POLL_MS = 5_000

/** A cluster, and perhaps its clone. */
export type TestClusters = readonly [Cluster, ...Cluster[]]

/** Something that a test needs, and that lockstep must not do by itself. */
export interface ManualStep extends Step {
  /**
   * The arguments of `lockstep-sim fault` that do the same on the simulator, if it differs there.
   */
  readonly fault?: string
}

/** What the tests of HSMs need from outside. A replay of a report replaces all of it. */
export interface TestbedDependencies {
  readonly client: HsmClient<UtilitySession>
  /** Tells whether an HSM of the target accepts no connections from this host. */
  isCutOff(target: Target): Promise<boolean>
  readonly io: GuardedIo
  /** Returns the admin of a cluster, with its password. */
  readAdmin(cluster: Pick<Cluster, 'clusterId'>): Promise<Credential>
  /** Returns the clusters as AWS lists them now. */
  readClusters(): Promise<TestClusters>
  /** Shows a step, and returns whether the person has taken it. */
  askPerson(step: ManualStep): Promise<boolean>
}

/**
 * Makes the throwaway users of one test through lockstep's own drivers, and changes no other user.
 */
export class HsmTestbed implements Testbed {
  /** The client for every session of this test, including those of a rehearsed command. */
  readonly client: CreationWatcher
  readonly chores: Step[] = []
  readonly leftoverUsers = new Set<string>()
  /** Whether the test has asked a person to add an HSM. */
  expectsNewHsm = false
  /** When a utility of this test was killed, in milliseconds since 1970. */
  killedAt: number | null = null
  readonly #sessions: HsmSession[] = []
  readonly #deferred: (() => Promise<void>)[] = []
  /** The names of the users that the test has tried to create. */
  readonly #userNames: string[] = []
  #adminError: LockstepError | null = null

  /**
   * Creates a testbed that has no users yet.
   * @param prefix begins the names of this testbed's users. `cleanUp` deletes every user that has
   * it.
   */
  constructor(
    readonly dependencies: TestbedDependencies,
    public clusters: TestClusters,
    readonly prefix: string,
  ) {
    this.client = new CreationWatcher(dependencies.client)
  }

  /** Returns the targets of all clusters, with only their ACTIVE HSMs. */
  get targets(): Target[] {
    return this.clusters.flatMap((cluster) => activeTargets(this.client.utility, cluster))
  }

  /**
   * Returns the target of most tests: the first cluster, or with CMU its first HSM. It skips the
   * test if there is none.
   */
  get target(): Target {
    const [target] = this.targets
    if (target === undefined) throw new SkipTestError('no HSM is ACTIVE')
    return target
  }

  /** Returns the first target of the clone, and skips the test if there is none. */
  get clone(): Target {
    const clone = this.targets.find(({ clusterId }) => clusterId !== this.target.clusterId)
    if (clone === undefined) throw new SkipTestError(NO_CLONE)
    return clone
  }

  /** Starts the utility, which runs until `reset` or `cleanUp`. */
  async open(targets = [this.target]): Promise<HsmSession> {
    const { io } = this.dependencies
    throwIfInterrupted(io.signal)
    const session = await this.client.open(targets, io.signal)
    this.#sessions.push(session)
    return session
  }

  /**
   * Starts the utility, and logs the admin in.
   * @throws {LockstepError} `ADMIN_REFUSED`, and from then on without trying again
   */
  async openAsAdmin(targets = [this.target]): Promise<HsmSession> {
    if (this.#adminError) throw this.#adminError
    const session = await this.open(targets)
    for (const target of targets) {
      const { user, password } = await this.dependencies.readAdmin(target)
      const answer = await session.login(target, user, password, SEND)
      if (answer.kind === 'refused' && answer.reason === 'login-refused') {
        this.#adminError = new LockstepError(
          'ADMIN_REFUSED',
          new Message(
            `the login of ${user.name} failed on ${formatTarget(target)}`,
            new Quotation(answer.text),
          ),
          'Check the password before you try again, because about five failed logins lock the admin.',
        )
        throw this.#adminError
      }
      requireDone(answer)
    }
    return session
  }

  /**
   * Checks that the admin can act alone everywhere, so that no user is created that it couldn't
   * delete.
   */
  async requireAdminEverywhere(): Promise<void> {
    for (const target of this.targets) {
      const { user } = await this.dependencies.readAdmin(target)
      const session = await this.open([target])
      const users = await session.listUsers(target)
      const fault = describeMissingOrLocked([{ target, users }], user)
      if (fault) throw new LockstepError('ADMIN_REFUSED', fault, 'Name another admin with --admin.')
      const { change, replicate } = await session.readQuorum(target)
      if (findUser(users, user)?.mfa || change > 1 || replicate > 1) {
        throw new LockstepError(
          'APPROVAL_NEEDED',
          `${user.name} needs signatures on ${formatTarget(target)}`,
          'Use a cluster without a quorum, and an admin without MFA.',
        )
      }
    }
    for (const target of this.targets) await this.openAsAdmin([target])
  }

  /** Creates a user with a random password on `target`. */
  async createUser(admin: HsmSession, type: 'CU' | 'CO' = 'CU'): Promise<Credential> {
    const user = { type, name: `${this.prefix}${this.#userNames.length + 1}` }
    this.#userNames.push(user.name)
    const password = generatePassword()
    requireDone(await admin.createUser(this.target, user, password, SEND))
    return { user, password }
  }

  /** Creates a crypto user on every target, with one password. It needs no command that copies. */
  async createUserEverywhere(): Promise<Credential> {
    const { user, password } = await this.createUser(await this.openAsAdmin())
    for (const target of this.targets.slice(1)) {
      const admin = await this.openAsAdmin([target])
      requireDone(await admin.createUser(target, user, password, SEND))
    }
    await this.#closeSessions()
    return { user, password }
  }

  /** Creates a crypto user, and copies it to the clone, so that its keys can be copied there too. */
  async createReplicatedUser(): Promise<Credential> {
    const admin = await this.openAsAdmin(this.targets)
    const credential = await this.createUser(admin)
    const row = findUser(await admin.listUsers(this.target), credential.user)
    if (row === undefined) throw new Error(`${credential.user.name} isn't listed.`)
    requireDone(await admin.replicate(this.target, this.clone, row, SEND))
    await admin.close()
    return credential
  }

  /** Sets a password on these targets, as a person would who doesn't use lockstep. */
  async setPasswordByHand(
    { user, password }: Credential,
    targets: readonly Target[],
  ): Promise<void> {
    for (const target of targets) {
      const admin = await this.openAsAdmin([target])
      requireDone(await admin.setPassword(target, user, password, SEND))
      await admin.close()
    }
  }

  /** Runs `work` in a new session in which this user is logged in, and then logs out. */
  async withLogin<T>(
    credential: Credential,
    targets: Target[],
    work: (session: HsmSession) => Promise<T>,
  ): Promise<T> {
    const session = await this.open(targets)
    for (const target of targets) await logInToTestbed(session, target, credential)
    const result = await work(session)
    await session.logout()
    await session.close()
    return result
  }

  /** Fails the test unless every target accepts a login in a new session. */
  async assertAcceptedEverywhere(credential: Credential): Promise<void> {
    for (const target of this.targets) {
      const session = await this.open([target])
      const isAccepted = await this.acceptsLogin(session, credential, target)
      assert.ok(isAccepted, `${formatTarget(target)} refuses the password.`)
      await session.close()
    }
  }

  /** Kills a session's utility, and notes the time. */
  async kill(session: HsmSession): Promise<void> {
    await killUtility(session)
    this.killedAt = systemClock.now()
  }

  /** Logs in and out, and tells whether that worked. It throws if the HSMs give no verdict. */
  async acceptsLogin(
    session: HsmSession,
    { user, password }: Credential,
    target = this.target,
  ): Promise<boolean> {
    const answer = await session.login(target, user, password, SEND)
    if (answer.kind === 'refused' && answer.reason === 'login-refused') return false
    requireDone(answer)
    await session.logout()
    return true
  }

  /**
   * Deletes all of this testbed's users on one target.
   * @throws {LockstepError} if the target still lists any
   */
  async deleteUsers(target: Target): Promise<void> {
    const admin = await this.openAsAdmin([target])
    const failures: string[] = []
    for (const user of await this.#listTestUsers(admin, target))
      failures.push(...(await sendDeleteUser(admin, target, user)))
    const names = (await this.#listTestUsers(admin, target)).map(({ name }) => name)
    if (names.length === 0) return
    const headline = `${formatTarget(target)} still lists ${formatList(names)}.`
    const quotations = [...new Set(failures)].map((text) => new Quotation(text))
    throw new DeletionRefusedError('WRITE_FAILED', new Message(headline, ...quotations))
  }

  /** Ends all sessions, and reads AWS's list of HSMs again. */
  async reset(): Promise<void> {
    await this.#closeSessions()
    this.clusters = await this.dependencies.readClusters()
  }

  /** Adds work that `cleanUp` does before it deletes the users. It may run twice. */
  defer(work: () => Promise<void>): void {
    this.#deferred.push(work)
  }

  /**
   * Ends all sessions, runs the deferred work, and deletes the test's users.
   * @throws {LockstepError} `WRITE_FAILED` if users may be left
   */
  async cleanUp(): Promise<void> {
    // A test creates a user before anything else.
    if (this.#userNames.length === 0) return this.#closeSessions()
    // A signal may have killed a utility that was in the middle of a command.
    if (this.dependencies.io.wasInterrupted) this.killedAt ??= systemClock.now()
    const problems: Error[] = []
    // If AWS doesn't answer, its earlier list will do, unless that may lack an HSM.
    const listingError = await catchExpected(this.reset())
    if (listingError && this.expectsNewHsm) {
      problems.push(listingError)
      this.chores.push({ instruction: 'If you have added an HSM, delete it.' })
    }
    const deletions = this.targets.map((target) => () => this.deleteUsers(target))
    for (const work of [...this.#deferred, ...deletions]) {
      const error = await this.#tryRepeatedly(work)
      if (error) problems.push(error)
    }
    // An HSM that is joining or degraded keeps its copy.
    for (const cluster of this.clusters)
      problems.push(
        ...inactiveHsms(cluster, Skip.NOTHING).map((hsm) => inactiveHsmError(cluster, hsm)),
      )
    if (this.client.hasUnansweredCreation)
      problems.push(new Error('A command that creates a user got no answer, and may still arrive.'))

    const [firstProblem] = problems
    if (firstProblem === undefined) return
    throw new LockstepError(
      'WRITE_FAILED',
      new Message(
        'test users may be left',
        ...(firstProblem instanceof LockstepError
          ? firstProblem.text.lines
          : [firstProblem.message]),
      ),
      `Delete ${formatList(this.#userNames)} wherever the HSMs still list ${this.#userNames.length > 1 ? 'them' : 'it'}, or delete the whole test cluster. If such a user owns keys, set its password, and log in as that user to delete them first.`,
    )
  }

  /**
   * Tries a part of the cleanup twice. If the HSMs refuse it, and may still have a killed session of
   * the user, it goes on trying for as long as that may last.
   * @returns the last error, or null for success
   */
  async #tryRepeatedly(work: () => Promise<void>): Promise<Error | null> {
    let error = await this.#tryOnce(work)
    error &&= await this.#tryOnce(work)
    if (this.killedAt === null || !(error instanceof DeletionRefusedError)) return error
    await waitFor(
      { clock: systemClock, io: this.dependencies.io },
      {
        what: 'the HSMs to accept the deletion of the test users',
        limitMs: this.killedAt + KILLED_SESSION_LIMIT_MS - systemClock.now(),
        pollMs: DELETION_POLL_MS,
        isOver: async () => {
          error = await this.#tryOnce(work)
          return !(error instanceof DeletionRefusedError)
        },
      },
    )
    return error
  }

  async #tryOnce(work: () => Promise<void>): Promise<Error | null> {
    try {
      await work()
      return null
    } catch (error) {
      return error as Error
    } finally {
      await this.#closeSessions()
    }
  }

  async #closeSessions(): Promise<void> {
    for (const session of this.#sessions.splice(0)) {
      // A user who is logged in can't be deleted, and an HSM may be slow to notice a mere exit.
      await catchExpected(session.logout())
      await session.close()
    }
  }

  async #listTestUsers(session: HsmSession, target: Target): Promise<HsmUserRef[]> {
    return (await session.listUsers(target)).filter(({ name }) => name.startsWith(this.prefix))
  }
}

/** Returns the same user with another, random password. */
export function withOtherPassword({ user }: Credential): Credential {
  return { user, password: generatePassword() }
}

/**
 * Logs a user in, and leaves the session logged in.
 * @throws {LockstepError} as `requireDone` does
 */
export async function logInToTestbed(
  session: HsmSession,
  target: Target,
  { user, password }: Credential,
): Promise<void> {
  requireDone(await session.login(target, user, password, SEND))
}

/**
 * Checks that a command which only prepares a test has succeeded. A failure makes the test
 * inconclusive.
 * @throws {LockstepError} `HSM_UNREACHABLE` or `WRITE_FAILED`, with the utility's words
 */
export function requireDone(answer: UtilityResult): void {
  if (answer.kind === 'done') return
  const message = new Message('the utility reported an error', new Quotation(answer.text))
  throw new LockstepError(hasVerdict(answer) ? 'WRITE_FAILED' : 'HSM_UNREACHABLE', message)
}

/**
 * Fails the test if the HSMs have rejected a command. A busy or lost HSM leaves the question open.
 */
export function assertDone(answer: UtilityResult): void {
  if (!hasVerdict(answer)) requireDone(answer)
  assert.deepEqual(answer, { kind: 'done' })
}

function hasVerdict(answer: UtilityResult): boolean {
  return answer.kind !== 'unknown' && !isBusyResult(answer)
}

/** The error for a user that the HSMs still list after they have answered its deletion. */
class DeletionRefusedError extends LockstepError {}
