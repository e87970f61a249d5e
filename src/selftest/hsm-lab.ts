import type { Step } from '../advice/step.js'
import type { Cluster } from '../clusters/cluster.js'
import { LockstepError, Message, orError, Quotation, throwIfInterrupted } from '../common/errors.js'
import { findUser, type HsmUserRef } from '../common/hsm-user.js'
import type { Operator } from '../common/operator.js'
import { type Credential, generatePassword } from '../common/password.js'
import { queryData } from '../hsm/cloudhsm-cli/commands.js'
import { typedUser } from '../hsm/cloudhsm-cli/list-users.js'
import type { CliSession } from '../hsm/cloudhsm-cli/session.js'
import { CmuSession } from '../hsm/cmu/session.js'
import type { CommandResult, HsmClient, HsmSession } from '../hsm/hsm-client.js'
import { describeMissingOrLocked } from '../hsm/listed-users.js'
import { activeTargets, formatTarget, type Target } from '../hsm/target.js'
import { type Lab, Skipped } from './assumption.js'

/** A command with these options is sent at once. */
export const SEND = { beforeSend: async () => undefined }

export const NO_CLONE = 'no second --cluster names a clone'

/** A cluster, and perhaps its clone. */
export type TestClusters = readonly [Cluster, ...Cluster[]]

/** Something that a test needs, and that lockstep must not do by itself. */
export interface ManualStep extends Step {
  /** The arguments of `lockstep-sim fault` that do the same on the simulator. */
  readonly fault: string
}

/** What the tests of HSMs need from outside. A replay of a report replaces all of it. */
export interface Surroundings {
  readonly client: HsmClient
  readonly operator: Operator
  adminOf(target: Target): Promise<Credential>
  /** Returns the clusters as AWS lists them now. */
  readClusters(): Promise<TestClusters>
  /** Shows a step, and returns whether the person has taken it. */
  askPerson(step: ManualStep): Promise<boolean>
}

/** Makes the throwaway users of one test through lockstep's own drivers, and changes no other user. */
export class HsmLab implements Lab {
  readonly chores: Step[] = []
  readonly #sessions: HsmSession[] = []
  readonly #deferred: (() => Promise<void>)[] = []
  #userCount = 0
  #adminError: LockstepError | null = null

  /** @param prefix begins the names of this lab's users. `cleanUp` deletes every user that has it. */
  constructor(
    readonly surroundings: Surroundings,
    public clusters: TestClusters,
    readonly prefix: string,
  ) {}

  get targets(): Target[] {
    return this.clusters.flatMap((one) => activeTargets(this.surroundings.client.utility, one))
  }

  /** Most tests run here: on the first cluster, or with CMU on its first HSM. */
  get target(): Target {
    const [target] = this.targets
    if (target === undefined) throw new Skipped('no HSM is ACTIVE')
    return target
  }

  /** Returns the first target of the clone, and skips the test if there is none. */
  get clone(): Target {
    const clone = this.targets.find(({ clusterId }) => clusterId !== this.target.clusterId)
    if (clone === undefined) throw new Skipped(NO_CLONE)
    return clone
  }

  /** Starts the utility, which runs until `reset` or `cleanUp`. */
  async open(targets = [this.target]): Promise<HsmSession> {
    const { client, operator } = this.surroundings
    throwIfInterrupted(operator.signal)
    const session = await client.open(targets, operator.signal)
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
      const { user, password } = await this.surroundings.adminOf(target)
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

  /** Checks that the admin can act alone everywhere, so that no user is created that it couldn't delete. */
  async requireAdmin(): Promise<void> {
    for (const target of this.targets) {
      const { user } = await this.surroundings.adminOf(target)
      const session = await this.open([target])
      const users = await session.listUsers(target)
      const fault = describeMissingOrLocked([{ target, users }], user)
      if (fault) throw new LockstepError('ADMIN_REFUSED', fault, 'Name another admin with --admin.')
      const { change, replicate } = await session.quorum(target)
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
    this.#userCount += 1
    const user = { type, name: `${this.prefix}${this.#userCount}` }
    const password = generatePassword()
    requireDone(await admin.createUser(this.target, user, password, SEND))
    return { user, password }
  }

  /** Logs in and out, and tells whether that worked. It throws if the HSMs give no verdict. */
  async accepts(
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

  /** Ends all sessions, and reads AWS's list of HSMs again. */
  async reset(): Promise<void> {
    await this.#closeSessions()
    this.clusters = await this.surroundings.readClusters()
  }

  /** Adds work that `cleanUp` does before it deletes the users. */
  defer(work: () => Promise<void>): void {
    this.#deferred.push(work)
  }

  async cleanUp(): Promise<void> {
    if (this.#userCount === 0) return this.#closeSessions()
    // If AWS doesn't answer, its earlier list will do.
    await orError(this.reset())
    const deletions = this.targets.map((target) => () => this.#deleteUsers(target))
    const errors: Error[] = []
    for (const work of [...this.#deferred, ...deletions]) {
      await work().catch((error) => errors.push(error))
      // A user who is logged in can't be deleted.
      await this.#closeSessions()
    }
    const [error] = errors
    if (error === undefined) return
    const cause = error instanceof LockstepError ? error.text.lines : [error.message]
    throw new LockstepError(
      'WRITE_FAILED',
      new Message("couldn't delete all of the test's users", ...cause),
      `Delete the users and keys whose names begin with ${this.prefix}, or the whole test cluster.`,
    )
  }

  async #closeSessions(): Promise<void> {
    for (const session of this.#sessions.splice(0)) await session.close()
  }

  async #deleteUsers(target: Target): Promise<void> {
    const admin = await this.openAsAdmin([target])
    for (const user of await this.#listOwnUsers(admin, target))
      await deleteUser(admin, target, user)
    if ((await this.#listOwnUsers(admin, target)).length > 0)
      throw new Error(`${formatTarget(target)} still lists them.`)
  }

  async #listOwnUsers(session: HsmSession, target: Target): Promise<HsmUserRef[]> {
    return (await session.listUsers(target)).filter(({ name }) => name.startsWith(this.prefix))
  }
}

/** Logs in, or throws. */
export async function logInToLab(
  session: HsmSession,
  target: Target,
  { user, password }: Credential,
): Promise<void> {
  requireDone(await session.login(target, user, password, SEND))
}

/** Throws the utility's words unless a step has succeeded. */
export function requireDone(answer: CommandResult): void {
  if (answer.kind === 'done') return
  const message = new Message('a command that prepares the test failed', new Quotation(answer.text))
  throw new LockstepError('WRITE_FAILED', message)
}

/** Runs a command of CloudHSM CLI that only the selftest sends, so that its driver has no method for it. */
export function runCli(session: HsmSession, target: Target, command: string): Promise<unknown> {
  const { dialog } = session as CliSession
  return dialog.run([target], () => queryData(dialog, target, command))
}

async function deleteUser(admin: HsmSession, target: Target, user: HsmUserRef): Promise<void> {
  if (admin instanceof CmuSession) await admin.servers.query(`deleteUser ${user.type} ${user.name}`)
  else
    await runCli(
      admin,
      target,
      `user delete --username ${user.name} --role ${typedUser(user).role}`,
    )
}
