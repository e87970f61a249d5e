import { randomBytes } from 'node:crypto'
import type { Cluster } from '../../src/clusters/cluster.js'
import { describeClusters } from '../../src/clusters/describe.js'
import type { HsmUserRef } from '../../src/common/hsm-user.js'
import { type Credential, generatePassword } from '../../src/common/password.js'
import { queryData } from '../../src/hsm/cloudhsm-cli/commands.js'
import { typedUser } from '../../src/hsm/cloudhsm-cli/list-users.js'
import type { CliSession } from '../../src/hsm/cloudhsm-cli/session.js'
import { CmuSession } from '../../src/hsm/cmu/session.js'
import type { CommandResult, HsmClient, HsmSession } from '../../src/hsm/hsm-client.js'
import { activeTargets, type Target } from '../../src/hsm/target.js'
import { Skipped, type Surroundings } from './belief.js'

/** A command with these options is sent at once. */
export const SEND = { beforeSend: async () => undefined }

/** Makes throwaway users through lockstep's own drivers. The admin changes no other user. */
export class HsmLab {
  /** The names of this lab's users begin with this. */
  readonly prefix = `contract_${randomBytes(4).toString('hex')}_`
  readonly #sessions: HsmSession[] = []
  #userCount = 0
  #hasAdminFailed = false

  /** @param clusters a cluster, and perhaps its clone */
  constructor(
    readonly surroundings: Surroundings,
    readonly client: HsmClient,
    public clusters: readonly Cluster[],
    private readonly admin: Credential,
  ) {}

  /** Most beliefs are tried here: on the first cluster, or with CMU on its first HSM. */
  get target(): Target {
    const [target] = this.#targets
    if (target === undefined) throw new Skipped('It needs an ACTIVE HSM.')
    return target
  }

  /** Returns the first target of the clone, and skips the belief if there is none. */
  get clone(): Target {
    const clone = this.#targets.find(({ clusterId }) => clusterId !== this.target.clusterId)
    if (clone === undefined) throw new Skipped('It needs a clone as a second --cluster.')
    return clone
  }

  /** Starts the utility, which runs until `reset`. */
  async open(targets = [this.target]): Promise<HsmSession> {
    const session = await this.client.open(targets, new AbortController().signal)
    this.#sessions.push(session)
    return session
  }

  /** Starts the utility, and logs the admin in. After one login without success, it never tries again. */
  async openAsAdmin(targets = [this.target]): Promise<HsmSession> {
    if (this.#hasAdminFailed) throw new Error("The admin's login has failed before.")
    const session = await this.open(targets)
    this.#hasAdminFailed = true
    for (const target of targets) await logInToLab(session, target, this.admin)
    this.#hasAdminFailed = false
    return session
  }

  /** Logs the admin in everywhere, so that no user is created that it couldn't delete. */
  async requireAdmin(): Promise<void> {
    for (const target of this.#targets) await this.openAsAdmin([target])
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
    for (const session of this.#sessions.splice(0)) await session.close()
    this.clusters = await Promise.all(
      this.clusters.map((cluster) => findCluster(this.surroundings, cluster)),
    )
  }

  /** Deletes this lab's users, and throws if one is left. */
  async cleanUp(): Promise<void> {
    await this.reset()
    if (this.#userCount === 0) return
    try {
      for (const target of this.#targets) {
        const admin = await this.openAsAdmin([target])
        for (const user of await this.#listOwnUsers(admin, target))
          await deleteUser(admin, target, user)
        if ((await this.#listOwnUsers(admin, target)).length > 0)
          throw new Error(`${target.id} still lists users of this run.`)
      }
    } finally {
      await this.reset()
    }
  }

  get #targets(): Target[] {
    return this.clusters.flatMap((cluster) => activeTargets(this.client.utility, cluster))
  }

  async #listOwnUsers(session: HsmSession, target: Target): Promise<HsmUserRef[]> {
    return (await session.listUsers(target)).filter(({ name }) => name.startsWith(this.prefix))
  }
}

/** Returns what AWS lists for a cluster now. */
export async function findCluster(
  { aws }: Surroundings,
  ref: Pick<Cluster, 'region' | 'clusterId'>,
): Promise<Cluster> {
  const listed = await describeClusters(aws, { region: ref.region })
  const cluster = listed.find(({ clusterId }) => clusterId === ref.clusterId)
  if (cluster === undefined) throw new Error(`AWS doesn't list ${ref.clusterId}.`)
  return cluster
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
  if (answer.kind !== 'done') throw new Error(answer.text)
}

/** Runs a command of CloudHSM CLI that lockstep never sends, so that its driver has no method for it. */
export function runCli(session: HsmSession, target: Target, command: string): Promise<unknown> {
  const dialog = (session as CliSession)['dialog']
  return dialog.run([target], () => queryData(dialog, target, command))
}

async function deleteUser(admin: HsmSession, target: Target, user: HsmUserRef): Promise<void> {
  if (admin instanceof CmuSession)
    await admin['servers'].query(`deleteUser ${user.type} ${user.name}`)
  else
    await runCli(
      admin,
      target,
      `user delete --username ${user.name} --role ${typedUser(user).role}`,
    )
}
