import { showCluster } from '../../clusters/cluster.js'
import type { UtilityName } from '../../clusters/utility.js'
import type { FlagChanges } from '../../common/errors.js'
import { groupBy } from '../../common/group-by.js'
import { adminType, findUser, type HsmUserRef, parseUserRef, sameUser, userKey } from '../../common/hsm-user.js'
import { cutShort } from '../../common/text.js'
import type { Target } from '../../hsm/target.js'
import { type Problem, ProblemError } from '../../rotation/problem.js'
import { type Difference, type DriftField, findName } from '../../users/drift.js'
import type { UserList } from '../../users/list.js'
import { planSync, type SyncPlan } from '../../users/sync-plan.js'
import type { Verdict } from '../../users/verify.js'
import type { ErrorReport, NextStep } from '../error-report.js'
import type { Settings } from '../options/settings.js'
import { errorOf, headlineOf } from './advise.js'
import { type CommandLine, formatCommand } from './command-line.js'
import { step } from './situation.js'

/** How a `users` command was called. */
export interface UsersContext {
  readonly line: CommandLine
  /** What `lockstep.yaml` says about the family. */
  readonly family: Settings | null
  readonly utility: UtilityName
}

/** The first problem with its advice, and the headlines of the others. */
export const errorOfTargets = ([first, ...others]: readonly Problem[], line: CommandLine): ErrorReport | null => {
  if (first === undefined) return null
  const { code, message, next } = errorOf(first, line)
  return { code, message: [message, ...others.map((other) => `Also: ${headlineOf(other)}`)].join('\n'), next }
}

/** Names clusters with CloudHSM CLI, and HSMs with CMU. */
export const formatTargets = (targets: readonly Target[]): string =>
  [...groupBy(targets, showCluster)]
    .map(([cluster, same]) =>
      same[0].id === same[0].clusterId ? cluster : `${cutShort(same.map(({ id }) => id))} (${same[0].region})`,
    )
    .join(', ')

const keyOf = (user: HsmUserRef) => userKey({ ...user, type: adminType(user.type) })

export const verifyCommand = ({ line }: UsersContext, user: HsmUserRef): string =>
  formatCommand(line, 'users verify', { user: keyOf(user), password: 'prompt' })

/** Whether the family's store has the user's password, as far as `lockstep.yaml` tells. */
const isStored = ({ family }: UsersContext, user: HsmUserRef): boolean =>
  family?.['store'] !== undefined &&
  [family['user'] ?? []].flat().some((text) => sameUser(parseUserRef(`${text}`), user))

const setCurrent = ({ line }: UsersContext, user: HsmUserRef, createMissing: boolean): string =>
  formatCommand(line, 'rotate start', { user: keyOf(user), 'new-password': 'current', 'create-missing': createMissing })

/** Setting a password works on any user that exists, whatever its ID, and unlocks it. */
const setPasswordStep = (context: UsersContext, user: HsmUserRef, createMissing: boolean): NextStep =>
  isStored(context, user) || context.line.flags.includes('--store')
    ? step("Set the store's current password on every HSM", setCurrent(context, user, createMissing))
    : step('If a store has the password, use rotate start --new-password current. Otherwise rotate with --no-rollback.')

/** Source: AWS CloudHSM User Guide, `troubleshoot-sdk5-inconsistent-value`, `manage-2fa` and `quorum-authentication`. */
const BY_HAND: Readonly<Record<Exclude<DriftField, 'missing'>, (isCmu: boolean) => string>> = {
  role: () => "Delete it under both roles, then create it with the right one. You can't delete a user that owns keys.",
  locked: (isCmu) =>
    `Find the client that uses a wrong password. Then ${isCmu ? 'changePswd' : 'user change-password'} unlocks the user.`,
  mfa: (isCmu) =>
    `Deregister MFA, change the password, then register MFA again (${isCmu ? 'changePswd -2fa' : 'user change-mfa'}).`,
  quorumKey: (isCmu) => `Register the key on every HSM (${isCmu ? 'registerQuorumPubKey' : 'user change-quorum'}).`,
  userId: () => "Rotations work, but users sync can't replicate it there.",
  failedLogins: () => 'Find the client that uses a wrong password before it locks the user.',
}

const WORDS: Readonly<Record<DriftField, string>> = {
  role: 'has another role',
  missing: 'is missing',
  locked: 'is locked',
  mfa: 'differs in MFA',
  quorumKey: 'differs in its quorum key',
  userId: 'has another ID',
  failedLogins: 'has failed logins',
}

export const explainDifference = (
  difference: Difference,
  lists: readonly UserList[],
  context: UsersContext,
): { message: string; next: readonly NextStep[] } => {
  const { user, field, targets } = difference
  const isVague = lists.some(
    ({ target, users }) => targets.includes(target) && (findName(users, user.name)?.inconsistent.length ?? 0) > 0,
  )
  const message = `${userKey(user)} ${WORDS[field]} on ${isVague ? 'some HSMs of ' : ''}${formatTargets(targets)}`
  // The appliance user belongs to AWS.
  if (user.type === 'AU') return { message, next: [] }
  if (field === 'missing') return { message, next: createSteps(difference, lists, context) }
  const unlock = field === 'locked' && isStored(context, user) ? [setPasswordStep(context, user, false)] : []
  return { message, next: [step(BY_HAND[field](context.utility === 'cmu')), ...unlock] }
}

const createSteps = ({ user, targets }: Difference, lists: readonly UserList[], context: UsersContext): NextStep[] => {
  const fromStore = isStored(context, user)
    ? [step('Create it there, with the password that the store has', setCurrent(context, user, true))]
    : []
  const origin = lists.find(({ users }) => findUser(users, user)?.inconsistent.length === 0)
  const admin = origin?.users.find((other) => adminType(other.type) === 'CO' && !sameUser(other, user))
  const choice = origin && { user, origins: [origin.target] as const, destinations: targets }
  const canSync = choice && isReplicable(() => planSync(context.utility, choice, lists))
  if (!canSync || admin === undefined) {
    const command = context.utility === 'cmu' ? 'createUser' : 'user create'
    const byHand = step(`Create it there with ${command}, with the password that it has elsewhere.`)
    return fromStore.length > 0 ? fromStore : [byHand]
  }
  const flags: FlagChanges = {
    user: keyOf(user),
    from: choice.origins[0].id,
    to: targets.map(({ id }) => id),
    admin: context.family?.['admin'] === undefined && admin.name,
  }
  const text = `${fromStore.length > 0 ? 'Or replicate' : 'Replicate'} it there, with its password`
  return [...fromStore, step(text, formatCommand(context.line, 'users sync', flags))]
}

const isReplicable = (plan: () => SyncPlan): boolean => {
  try {
    return plan().to.every(({ obstacle }) => obstacle === null)
  } catch (error) {
    if (error instanceof ProblemError) return false
    throw error
  }
}

export const adviseOnVerdicts = (user: HsmUserRef, verdicts: readonly Verdict[], context: UsersContext): NextStep[] => {
  const has = (result: Verdict['result']) => verdicts.some((verdict) => verdict.result === result)
  if (verdicts.length > 0 && verdicts.every(({ result }) => result === 'missing')) {
    return [step('See which users there are', formatCommand(context.line, 'users list'))]
  }
  if (has('refused') && !has('accepted')) {
    return [step('Check the password before you try again: each refusal counts toward locking the user.')]
  }
  return has('refused') || has('missing') ? [setPasswordStep(context, user, has('missing'))] : []
}

/**
 * Why `users sync` leaves targets unchanged, and what works there.
 * @param areNamed without `--to`, a cluster that has the user is no error as long as another one needs it
 */
export const explainObstacles = (
  { user, to }: SyncPlan,
  areNamed: boolean,
  context: UsersContext,
): ErrorReport | null => {
  const mayExist = !areNamed && to.some(({ obstacle }) => obstacle === null)
  const blocked = to.filter(({ obstacle, exists }) => obstacle && !(obstacle === 'USER_EXISTS' && exists && mayExist))
  const code = blocked[0]?.obstacle
  if (!code) return null
  const where = formatTargets(blocked.filter(({ obstacle }) => obstacle === code).map(({ target }) => target))
  const reason = {
    USER_EXISTS: 'It exists there. With CloudHSM CLI, lockstep replicates only missing users.',
    USER_ID_TAKEN: `Its ID ${user.userId} belongs to another user there, which syncUser could overwrite.`,
    USER_ID_DIFFERS: 'It has another ID there, and syncUser names users by ID.',
    USER_HAS_KEYS: "It has MFA or a quorum key, and AWS doesn't say whether syncUser keeps them.",
  }[code]
  return {
    code,
    message: `can't replicate ${userKey(user)} to ${where}\n${reason}`,
    next: [
      setPasswordStep(
        context,
        user,
        blocked.some(({ exists }) => !exists),
      ),
    ],
  }
}
