import type { UtilityName } from '../../clusters/choose-utility.js'
import { showCluster } from '../../clusters/cluster.js'
import { adminType, findUser, type HsmUserRef, sameUser, userKey } from '../../common/hsm-user.js'
import type { Problem } from '../../common/problems/problem.js'
import type { TargetProblem } from '../../common/problems/rotation.js'
import { isRotationError } from '../../common/recorded-problems.js'
import { declaredIn } from '../../family/members.js'
import type { Settings } from '../../family/settings.js'
import { type Difference, type DriftField, distinctUsers } from '../../users/drift.js'
import type { UserList } from '../../users/list.js'
import { planSync, type SyncChoice, type SyncPlan } from '../../users/sync-plan.js'
import type { Verdict } from '../../users/verify.js'
import { step } from '../catalog/row.js'
import { formatTargets } from '../catalog/users.js'
import { type CommandLine, formatCommand, hasFlag } from '../command-line.js'
import type { ErrorReport, NextStep } from '../error-report.js'
import { EXIT } from '../exit-codes.js'
import type { Output } from '../output.js'
import { errorOf } from './advise.js'

/** How a `users` command was called. */
interface UsersContext {
  readonly line: CommandLine
  readonly settings: Settings
  readonly utility: UtilityName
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

/** A step whose command logs in as the user. */
export const verifyStep = (text: string, user: HsmUserRef, { line }: UsersContext): NextStep =>
  step(text, formatCommand(line, 'users verify', { user: keyOf(user), password: 'prompt' }))

/** Follows `count`. Suggests a crypto user that differs, or else one of the family. */
export const passwordStep = (
  count: string,
  { differences, lists }: { differences: readonly Difference[]; lists: readonly UserList[] },
  context: UsersContext,
): NextStep => {
  const users = [
    ...differences.map(({ user }) => user),
    ...familyUsers(context),
    ...distinctUsers(lists),
  ]
  const user = users.find(({ type }) => type === 'CU')
  const text = `${count}AWS doesn't show passwords.`
  return user === undefined
    ? step(text)
    : verifyStep(`${text} To check one, log in with it`, user, context)
}

/** Whether `lockstep.yaml` names a store for the user's password. */
const isStored = (context: UsersContext, user: HsmUserRef): boolean =>
  declaredIn(context.settings).store !== undefined &&
  familyUsers(context).some((known) => sameUser(known, user))

const setCurrent = (text: string, context: UsersContext, user: HsmUserRef): NextStep => {
  if (isStored(context, user) && declaredIn(context.settings).alternate) {
    const command = formatCommand(context.line, 'repair', { user: false })
    return step(
      `If ${keyOf(user)} is the standby, the next rotation fixes it. ${text}, if it's in use`,
      command,
    )
  }
  const isOnlyUser = isStored(context, user) && familyUsers(context).length === 1
  return step(text, formatCommand(context.line, 'repair', { user: !isOnlyUser && keyOf(user) }))
}

/** Setting a password works on any user that exists, whatever its ID, and unlocks it. */
const setPasswordStep = (context: UsersContext, user: HsmUserRef): NextStep =>
  isStored(context, user) || hasFlag(context.line, 'store')
    ? setCurrent("Set the store's current password on every HSM", context, user)
    : step(`To set one password on every HSM, rotate ${userKey(user)}.`)

interface DriftRow {
  readonly words: string
  /**
   * The attribute that CloudHSM CLI lists as inconsistent if the HSMs of a cluster differ in it.
   */
  readonly attribute?: string
  /**
   * Source: AWS CloudHSM User Guide, `troubleshoot-sdk5-inconsistent-value`, `manage-2fa`,
   * `quorum-authentication`.
   */
  readonly byHand: (isCmu: boolean) => string
}

const DRIFT_ROWS: Readonly<Record<DriftField, DriftRow>> = {
  role: {
    words: 'has another role',
    attribute: 'role',
    byHand: () =>
      "Delete it under both roles, then create it with the right one. You can't delete a user that owns keys.",
  },
  missing: {
    words: 'is missing',
    attribute: 'cluster-coverage',
    byHand: (isCmu) =>
      `Create it there with the password that it has elsewhere (${isCmu ? 'createUser' : 'user create'}).`,
  },
  locked: {
    words: 'is locked',
    attribute: 'locked',
    byHand: (isCmu) =>
      'Stop the application that uses a wrong password. ' +
      `Then set the password to unlock the user (${isCmu ? 'changePswd' : 'user change-password'}).`,
  },
  mfa: {
    words: 'differs in MFA',
    attribute: 'mfa',
    byHand: (isCmu) =>
      `Deregister MFA, change the password, then register MFA again (${isCmu ? 'changePswd -2fa' : 'user change-mfa'}).`,
  },
  quorumKey: {
    words: 'differs in its quorum key',
    attribute: 'quorum',
    byHand: (isCmu) =>
      `Register the key on every HSM (${isCmu ? 'registerQuorumPubKey' : 'user change-quorum'}).`,
  },
  userId: {
    words: 'has another ID',
    byHand: () => "You can rotate it, but you can't replicate it there.",
  },
  failedLogins: {
    words: 'has failed logins',
    byHand: () => 'Stop the application that uses a wrong password before it locks the user.',
  },
}

/** Words one difference of `users drift`, with the commands that fix it. */
export const explainDifference = (
  difference: Difference,
  lists: readonly UserList[],
  context: UsersContext,
): { message: string; next: readonly NextStep[] } => {
  const { user, field, targets } = difference
  const { words, attribute = '', byHand } = DRIFT_ROWS[field]
  const partly = lists
    .filter(
      ({ target, findName }) =>
        targets.includes(target) && findName(user.name)?.inconsistent.includes(attribute),
    )
    .map(({ target }) => target)
  const places = [
    formatTargets(targets.filter((target) => !partly.includes(target))),
    ...partly.map(
      (target) => `${target.hsms.length === 2 ? 'an HSM' : 'some HSMs'} of ${showCluster(target)}`,
    ),
  ]
  const message = `${userKey(user)} ${words} on ${places.filter(Boolean).join(', ')}`
  // The appliance user belongs to AWS.
  if (user.type === 'AU') return { message, next: [] }
  const commands = field === 'missing' ? createSteps(difference, lists, context) : []
  if (field === 'locked' && isStored(context, user)) {
    const text = 'Stop the application that uses a wrong password, then unlock the user'
    commands.push(setCurrent(text, context, user))
  }
  return {
    message,
    next: commands.length > 0 ? commands : [step(byHand(context.utility === 'cmu'))],
  }
}

const createSteps = (
  { user, targets }: Difference,
  lists: readonly UserList[],
  context: UsersContext,
): NextStep[] => {
  const fromStore = isStored(context, user)
    ? [setCurrent('Create it there, with the password that the store has', context, user)]
    : []
  const origin = lists.find(({ users }) => findUser(users, user)?.inconsistent.length === 0)
  const admin = origin?.users.find(
    (other) => adminType(other.type) === 'CO' && !sameUser(other, user),
  )
  if (origin === undefined || admin === undefined) return fromStore
  if (
    !canReplicate(context.utility, { user, origins: [origin.target], destinations: targets }, lists)
  )
    return fromStore
  const command = formatCommand(context.line, 'users sync', {
    user: keyOf(user),
    from: origin.target.id,
    to: targets.map(({ id }) => id),
    admin: declaredIn(context.settings).admins === undefined && admin.name,
  })
  return [
    ...fromStore,
    step(
      `${fromStore.length > 0 ? 'Or replicate' : 'Replicate'} it there, with its password`,
      command,
    ),
  ]
}

const canReplicate = (
  utility: UtilityName,
  choice: SyncChoice,
  lists: readonly UserList[],
): boolean => {
  try {
    return planSync(utility, choice, lists).to.every(({ obstacle }) => obstacle === null)
  } catch (error) {
    if (isRotationError(error)) return false
    throw error
  }
}

/** What to do after `users verify`. */
export const adviseOnVerdicts = (
  user: HsmUserRef,
  verdicts: readonly Verdict[],
  context: UsersContext,
): NextStep[] => {
  const has = (result: Verdict['result']) => verdicts.some((verdict) => verdict.result === result)
  if (verdicts.length > 0 && verdicts.every(({ result }) => result === 'missing')) {
    return [step('See which users exist', formatCommand(context.line, 'users list'))]
  }
  if (has('refused') && !has('accepted')) {
    return [
      step(
        'Check the password before you try again. Each failed login counts toward locking the user.',
      ),
    ]
  }
  // A user that is locked, or close to it, isn't tried. Setting its password resets the count.
  const isBarred = verdicts.some(
    ({ obstacle }) => obstacle === 'locked' || obstacle === 'nearly-locked',
  )
  return has('refused') || has('missing') || isBarred ? [setPasswordStep(context, user)] : []
}

/** The report of a `users sync` that has left targets unchanged, with what works there. */
export const explainObstacle = (
  problem: Problem,
  { user }: SyncPlan,
  context: UsersContext,
): ErrorReport => {
  return { ...errorOf(problem, context.line), next: [setPasswordStep(context, user)] }
}
