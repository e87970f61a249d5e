// What `users sync` and `users set-password` share: a plan, a question, the admin's login, and then
// one write after another.

import { isDeepStrictEqual } from 'node:util'
import { accountOf } from '../aws/arn.js'
import { type AwsScope, fetchCallerOrUnknown } from '../aws/aws.js'
import {
  catchExpected,
  LockstepError,
  Message,
  Quotation,
  throwIfInterrupted,
} from '../core/errors/errors.js'
import { inPhase } from '../core/io/in-phase.js'
import { rerunStep } from '../core/io/io.js'
import { withReprompt } from '../core/io/reprompt.js'
import { formatUser, type HsmUser, type HsmUserRef } from '../core/model/hsm-user.js'
import { stepAfterFailedWrite } from '../family/logins/user-steps.js'
import type { CommandResult, ResultSummary } from '../family/results/command-result.js'
import {
  type HsmSession,
  isRefusedAsLoggedIn,
  type UtilityResult,
  type WriteOptions,
} from '../hsm/api/hsm-client.js'
import { SessionPool } from '../hsm/api/session-pool.js'
import { formatTarget, locationOf, type Target, type TargetId } from '../hsm/api/target.js'
import { serverIdOf } from '../hsm/client-config/host-config.js'
import { ActingAdmins, type AdminOptions } from './acting-admins.js'
import type { ClonesContext } from './clones.js'

/** The plan of a change to one user, which the operator is shown and asked to confirm. */
export interface UserPlan {
  /** AWS's command, such as `syncUser`. */
  readonly command: string
  /** The user as the utility lists it. In a sync, this is the row that `from` lists. */
  readonly user: HsmUser
  /** The source of a sync. */
  readonly from?: Target
  /** Whether this is `users unlock`, and every target that gets a write has locked the user. */
  readonly unlocks?: boolean
  /** The targets, with what happens on each. `keep` means that a target gets no write. */
  readonly to: readonly {
    readonly target: Target
    readonly action: 'create' | 'overwrite' | 'keep'
  }[]
  /**
   * Each target's server ID in the host's client config, or null if it has none there.
   * `clientConfig` is the path of that file.
   */
  readonly serverIds: Readonly<Record<TargetId, number | null>>
  readonly clientConfig: string
  /** The AWS account of the first target, or null if STS didn't say. */
  readonly account: string | null
  readonly simulated: boolean
  /** Whether there was a lockstep.yaml with which to check that no family rotates this user. */
  readonly hasSettings: boolean
  readonly notes: readonly string[]
}

/**
 * What is known about each target that a write was sent to:
 * - `unknown`: the write failed or got no answer, or the login after it was refused
 * - `confirmed`: the utility reported success, which doesn't prove that the password arrived
 * - `verified`: the utility reported success, and a login with the password succeeded
 * - `accepted`: the write was refused because the user is logged in, but that login succeeded
 */
type WriteStatuses = Record<TargetId, 'unknown' | 'confirmed' | 'verified' | 'accepted'>

/** The result of a change. If an error occurs before the first write, it's thrown instead. */
export interface UserResult extends ResultSummary, Pick<CommandResult, 'next'> {
  readonly plan: UserPlan
  readonly sent: WriteStatuses
}

/** The options of every command that changes a user. */
export interface UserRequest extends AdminOptions {
  readonly dryRun?: boolean
  /** Shows the plan, and returns whether to carry it out. In a dry run, the answer is ignored. */
  confirm(plan: UserPlan): Promise<boolean>
}

/** A command's plan, with the means to carry it out. */
export interface UserChange {
  readonly plan: UserPlan
  /** A session that reaches all targets, and in which no user is logged in yet. */
  readonly session: HsmSession
  /**
   * Returns the function that changes one target. It's called once, after the plan is confirmed and
   * before the admin logs in.
   */
  prepare(): Promise<UserWriter>
}

/** Changes one target, and throws unless that has succeeded. */
export type UserWriter = (write: UserWrite) => Promise<void>

/** One write to one target, on which the admin is logged in. */
export interface UserWrite {
  readonly target: Target
  readonly session: HsmSession
  readonly admins: ActingAdmins
  /**
   * The options to pass to the session's write method. They mark the target as `unknown` just
   * before the write is sent.
   */
  readonly options: WriteOptions
  /** The status of each write so far. The writer updates the entry of its target. */
  readonly sent: WriteStatuses
}

/**
 * Plans a change, asks for confirmation, and changes one target after another. It stops at the
 * first failure.
 *
 * It takes no lease, and doesn't record a write that got no answer. Such a write could overwrite
 * the user's first rotation, unless that waits until `response-timeout` has passed.
 * @param planChange plans without a login, and throws at the first blocker
 * @returns a result that has a next step only if a write has failed
 * @throws {LockstepError} only if no HSM has changed
 */
export async function changeUser(
  clones: ClonesContext,
  request: UserRequest,
  planChange: (sessions: SessionPool, admins: ActingAdmins) => Promise<UserChange>,
): Promise<UserResult> {
  const { client, io } = clones
  const sessions = new SessionPool(client, io)
  const admins = new ActingAdmins(clones, request)
  try {
    const { plan, prepare } = await planChange(sessions, admins)
    await sessions.close()
    if (!(await request.confirm(plan)) || request.dryRun) {
      const outcome = request.dryRun ? 'planned' : 'declined'
      return { outcome, error: null, changed: false, plan, sent: {}, next: null }
    }
    const write = await prepare()
    const targetsToWrite = writtenTargets(plan)

    const session = await withReprompt(io, async (typo) => {
      if (typo) admins.forgetPasswords()
      // After a typo, the admin may still be logged in on some HSMs.
      await sessions.close()
      const targets = [plan.from ?? [], targetsToWrite].flat()
      for (const target of targets) await admins.readPasswords(target)
      return inPhase(io, { phase: 'prepare' }, async () => {
        // Plan again, because the confirmation and the password prompts may have taken hours.
        const latest = await planChange(sessions, admins)
        requireSamePlan(clones, plan, latest.plan)
        await admins.logIn(latest.session, targets)
        return latest.session
      })
    })

    const sent: WriteStatuses = {}
    const remainingIds = targetsToWrite.map(({ id }) => id)
    async function writeInTurn(): Promise<void> {
      for (const target of targetsToWrite) {
        const options = writeOptions(clones, plan.user, target, sent)
        await write({ target, session, admins, options, sent })
        remainingIds.shift()
        if (plan.from)
          io.report({ type: 'copied', user: formatUser(plan.user), ...locationOf(target) })
      }
    }
    const error = await catchExpected(inPhase(io, { phase: 'set' }, writeInTurn))
    if (!error) return { outcome: 'done', error: null, changed: true, plan, sent, next: null }
    if (Object.keys(sent).length === 0) throw error
    const next = stepAfterFailedWrite(io, plan, error, remainingIds)
    return { outcome: 'partial', error, changed: true, plan, sent, next }
  } finally {
    await sessions.close()
  }
}

/** Returns the targets that get a write. */
export function writtenTargets({ to }: Pick<UserPlan, 'to'>): Target[] {
  return to.filter(({ action }) => action !== 'keep').map(({ target }) => target)
}

/** Returns the error for a write that the utility hasn't confirmed. */
export function unconfirmedError(
  target: Target,
  { name }: HsmUserRef,
  answer: Exclude<UtilityResult, { kind: 'done' }>,
): LockstepError {
  const where = formatTarget(target)
  const quotation = new Quotation(answer.text)
  if (isRefusedAsLoggedIn(answer))
    return new LockstepError(
      'USER_LOGGED_IN',
      new Message(`${name} is logged in on ${where}`, quotation),
    )
  return new LockstepError(
    'WRITE_FAILED',
    new Message(`${where} didn't confirm the change of ${name}`, quotation),
  )
}

/** Collects the facts of a plan that don't depend on the command. */
export async function collectPlanFacts(
  { aws, host, targets, families }: ClonesContext,
  scope: AwsScope,
): Promise<Omit<UserPlan, 'command' | 'user' | 'to' | 'notes'>> {
  return {
    serverIds: Object.fromEntries(targets.map((target) => [target.id, serverIdOf(host, target)])),
    clientConfig: host.path,
    account: accountOf(await fetchCallerOrUnknown(aws, scope)),
    simulated: await aws.isSimulated(scope),
    hasSettings: families.length > 0,
  }
}

/** Throws `IN_USE` if the user or the targets differ from those of the confirmed plan. */
function requireSamePlan({ io }: ClonesContext, confirmed: UserPlan, latest: UserPlan): void {
  const [before, after] = [confirmed, latest].map(({ user, from, to }) => [
    [formatUser(user), user.userId],
    from,
    to,
  ])
  if (isDeepStrictEqual(before, after)) return
  const remedy = rerunStep(io, 'See the new plan')
  throw new LockstepError('IN_USE', 'the users have changed since the plan', remedy)
}

function writeOptions(
  { io }: ClonesContext,
  user: HsmUserRef,
  target: Target,
  sent: WriteStatuses,
): WriteOptions {
  return {
    async beforeSend(command) {
      throwIfInterrupted(io.signal)
      sent[target.id] = 'unknown'
      io.report({ type: 'write', command, user: formatUser(user), ...locationOf(target) })
    },
  }
}
