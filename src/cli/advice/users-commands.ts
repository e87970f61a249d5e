import { adminType, type HsmUserRef, sameUser, userKey } from '../../common/hsm-user.js'
import type { Problem } from '../../common/problems/problem.js'
import type { TargetProblem } from '../../common/problems/rotation.js'
import { declaredIn } from '../../family/members.js'
import type { Settings } from '../../family/settings.js'
import { whyReserved } from '../../rotation/steps/eligibility.js'
import type { SyncPlan } from '../../users/sync-plan.js'
import { step } from '../catalog/row.js'
import { type CommandLine, formatCommand, hasFlag } from '../command-line.js'
import type { ErrorReport, NextStep } from '../error-report.js'
import { EXIT } from '../exit-codes.js'
import type { Output } from '../output.js'
import { errorOf } from './advise.js'

/** How a `users` command was called. */
interface UsersContext {
  readonly line: CommandLine
  readonly settings: Settings
}

const keyOf = (user: HsmUserRef) => userKey({ ...user, type: adminType(user.type) })

/** The users that `lockstep.yaml` names. */
const familyUsers = ({ settings }: UsersContext): readonly HsmUserRef[] =>
  declaredIn(settings).users ?? []

/**
 * Prints the error for the HSMs that couldn't be read, and sets the exit code. With `--json` it's
 * only returned.
 */
export const reportProblems = (
  [first, ...others]: readonly TargetProblem[],
  output: Output,
): ErrorReport | null => {
  if (first === undefined) return null
  const error = errorOf(first, output.line, others)
  process.exitCode = EXIT.refused
  if (!output.json) output.logError(error)
  return error
}

/** After a replication, only a login shows that the password came along. */
export const verifyStep = (user: HsmUserRef, context: UsersContext): NextStep => {
  const { line } = context
  if (isStored(context, user))
    return step(
      "The password wasn't verified. Log in with it",
      formatCommand(line, 'check', { user: false }),
    )
  return step(
    "The password wasn't verified. If you know it, log in with it",
    formatCommand(line, 'check', { user: keyOf(user), 'current-password': 'prompt', retry: false }),
  )
}

/** Whether `lockstep.yaml` names a store for the user's password. */
const isStored = (context: UsersContext, user: HsmUserRef): boolean =>
  declaredIn(context.settings).store !== undefined &&
  familyUsers(context).some((known) => sameUser(known, user))

/**
 * Repairs a user whose password isn't in the store. Any store but a file may have room for only one
 * user, or be read by applications that mustn't have this password.
 * @returns null if these settings allow no such repair. No flag turns `alternate` off.
 */
export const repairOtherUser = (
  user: HsmUserRef,
  { line, settings }: UsersContext,
): NextStep | null => {
  if (settings.alternate || settings.admins === undefined) return null
  if (user.type !== 'CU' || whyReserved(user) !== null) return null
  const hooks = settings.beforeChange || settings.afterChange ? " and runs the family's hooks" : ''
  return step(
    `If you know its password, set that on every HSM. This also stores it${hooks}`,
    formatCommand(line, 'repair', {
      user: keyOf(user),
      ...(settings.store?.kind !== 'file' && { store: `file:${user.name}.age` }),
      'current-password': 'prompt',
    }),
  )
}

/** A repair creates the user everywhere, although the source may have lost it on purpose. */
const isInSource = ({ from, to }: SyncPlan, { settings }: UsersContext): boolean =>
  [
    from,
    ...to
      .filter(({ exists, obstacle }) => exists || obstacle === 'USER_EXISTS')
      .map(({ target }) => target),
  ].some(({ clusterId }) => clusterId === settings.source?.clusterId)

/** Setting a password works on any user that exists, whatever its ID, and unlocks it. */
const setPasswordStep = (context: UsersContext, plan: SyncPlan): NextStep => {
  const { user } = plan
  const { line, settings } = context
  const isFamilys = isStored(context, user)
  if (!isFamilys && !hasFlag(line, 'store')) {
    const repair = isInSource(plan, context) && repairOtherUser(user, context)
    if (repair) return repair
    return plan.to.every(({ exists }) => exists)
      ? step(`To set one password on every HSM, rotate ${userKey(user)}.`)
      : step(
          'See where it is missing, and what to do',
          formatCommand(line, 'check', { user: false, 'no-login': true }),
        )
  }
  const text = "Set the store's current password on every HSM"
  if (isFamilys && declaredIn(settings).alternate) {
    return step(
      `If ${keyOf(user)} is the standby, the next rotation fixes it. ${text}, if it's in use`,
      formatCommand(line, 'repair', { user: false }),
    )
  }
  const isOnlyUser = isFamilys && familyUsers(context).length === 1
  return step(text, formatCommand(line, 'repair', { user: !isOnlyUser && keyOf(user) }))
}

/** The report of a `users sync` that has left targets unchanged, with what works there. */
export const explainObstacle = (
  problem: Problem,
  plan: SyncPlan,
  context: UsersContext,
): ErrorReport => {
  return { ...errorOf(problem, context.line), next: [setPasswordStep(context, plan)] }
}
