import { UNREADABLE } from '../../../common/hsm-user.js'
import type { AdminProblem, UserProblem } from '../../../common/problems/rotation.js'
import { counted, formatTime } from '../../../common/text.js'
import { formatWhere } from '../../../hsm/target.js'
import type { NextStep } from '../../error-report.js'
import { REPORT_DIALOG } from '../command-words.js'
import { type RotationRows, reason, step } from '../row.js'
import type { Situation } from '../situation.js'

const NOT_ROTATABLE = {
  admin: 'It is the admin who makes the change. Use another --admin.',
  service: 'AWS CloudHSM itself uses it.',
  kms: 'AWS KMS manages its password for a custom key store.',
  'quorum-key': 'It has a quorum key, which a password change would remove.',
}

/**
 * The ways around an old password that can't be verified. Setting a password also unlocks the user.
 * @param stored whether the store has a current password; undefined outside a start
 */
const withoutOldPassword = (
  situation: Situation,
  stored: boolean | undefined,
): readonly (NextStep | false)[] => {
  if (situation.hasBegun)
    return [step('Fix the applications, then set the password again', situation.retry())]
  if (stored === undefined)
    return [step('A rotation sets the password and resets the failed logins.')]
  const repair = situation.command('repair', { 'current-password': false })
  const withoutRollback = situation.retry({ 'current-password': false, 'no-rollback': true })
  if (!stored && situation.summary?.alternate) return [withEmptyStore(situation)]
  return [
    stored && step("Set the store's current password on every HSM first", repair),
    !situation.summary?.alternate &&
      step(`${stored ? 'Or rotate' : 'Rotate'} without a rollback`, withoutRollback),
  ]
}

/** A switch that has begun never writes to the user in use, so it can't unlock that one. */
const isLeftAlone = (user: string, { hasBegun, summary }: Situation): boolean => {
  const alternate = summary?.direction === 'forward' ? summary.alternate : null
  return hasBegun && alternate?.from === user && alternate.to !== user
}

/** A switch has to log in as the user in use, so it can't do without the old password. */
const withEmptyStore = (situation: Situation): NextStep =>
  situation.summary?.alternate
    ? step(
        'If the HSMs differ, first give all of them the password that your applications use',
        situation.command('repair', { 'current-password': 'prompt' }),
      )
    : step(
        'Or rotate without a rollback',
        situation.retry({ 'current-password': false, 'no-rollback': true }),
      )

/** For flags whose values only the operator knows. */
const addFlags = (flags: string, name: string, situation: Situation) => [
  step(`Add ${flags} to lockstep.yaml or to this command`, situation.retry({}, [name])),
]

/** Names the flags of every missing signer, so that one more run is enough. */
const addSigners = (_: unknown, situation: Situation) => {
  const flags = situation.problems.flatMap((problem) => {
    if (problem.code === 'QUORUM_REQUIRED')
      return `--approver NAME=SIGNER (${problem.needed} admins)`
    if (problem.code === 'USER_NEEDS_MFA') return `--user-mfa ${problem.user}=SIGNER`
    return problem.code === 'ADMIN_NEEDS_MFA' ? '--admin-mfa SIGNER' : []
  })
  return [
    step(
      `You need ${[...new Set(flags)].join(', ')}, and --approver-key NAME=FILE for each signer.`,
    ),
    step('SIGNER is dir:DIR for a person, or command:CMD for a program.'),
    ...addFlags('them', 'approver-key', situation),
  ]
}

/** The admin can't log in, or lacks approvals. */
export const ADMIN_ROWS: RotationRows<AdminProblem> = {
  ADMIN_NOT_FOUND: {
    meaning: '`--admin` names no admin of the cluster',
    skip: true,
    message: ({ admin, where }) => [`${formatWhere(where)} has no admin "${admin}"`],
    next: ({ where }, situation) => [
      throughSecondAdmin(situation),
      ...addFlags(`--admin ${where.clusterId}=NAME`, 'admin', situation),
    ],
  },
  ADMIN_NEEDS_MFA: {
    meaning: 'The admin has MFA, and `--admin-mfa` is missing',
    message: ({ admin, where }) => [`admin "${admin}" needs MFA on ${formatWhere(where)}`],
    next: addSigners,
  },
  ADMIN_LOGIN_FAILED: {
    meaning: "The admin's password was rejected, now or in an earlier run",
    message: ({ admin, where, at }) => [
      at === null
        ? `${formatWhere(where)} rejected the login of admin "${admin}"`
        : `the last login of admin "${admin}" to ${formatWhere(where)} failed`,
      at === null ? '' : `That was at ${formatTime(at)}. This run didn't try the password.`,
      "lockstep won't retry by itself, because failed logins lock the admin.",
    ],
    next: (_, situation) => [
      step('Check the password, then run', situation.retry({ retry: true })),
      throughSecondAdmin(situation),
    ],
  },
  LOCKOUT_RISK: {
    meaning: 'Another failed login would bring a user or an admin too close to being locked',
    message: ({ user, where, failures, unanswered }) => [
      `${user} is close to being locked on ${formatWhere(where)}`,
      failures > 0
        ? `lockstep counts ${counted(failures, 'failed login')}, and didn't try another.`
        : '',
      unanswered > 0 ? `${unanswered} of them got no answer, and may have succeeded.` : '',
    ],
    next: ({ isAdmin, failures, stored }, situation) => {
      // A record keeps no count. The next run reads it, and tries no login that is too risky.
      if (failures === 0)
        return [step('To see its failed logins, and how to continue', situation.retry())]
      const oneMore = situation.retry({ 'lockout-limit': String(failures + 3), retry: true })
      return [
        ...(isAdmin
          ? [
              step(
                "Warning: a wrong password may lock the admin, and a cluster's only admin can't be unlocked.",
              ),
            ]
          : withoutOldPassword(situation, stored)),
        step('If you are sure of the password, allow one more login', oneMore),
      ]
    },
  },
  QUORUM_REQUIRED: {
    meaning: 'A quorum must approve, and `--approver` names too few admins',
    message: ({ where, needed, approvers }) => [
      `${formatWhere(where)} needs the approval of ${needed} admins`,
      approvers.length === 0 ? '' : `Available approvers: ${approvers.join(', ')}.`,
    ],
    next: addSigners,
  },
  TOKEN_IN_USE: {
    meaning: 'The HSMs refused a quorum token, and another admin has one or may have',
    message: ({ where, admin }) => [
      `can't get a quorum token on ${formatWhere(where)}`,
      admin === null
        ? "Another admin may have one. This CloudHSM CLI can't list tokens."
        : `The admin ${admin} has one for user management.`,
      'An HSM may allow only one. Tokens expire after 10 minutes by default.',
    ],
    details: ({ detail }) => [reason(detail)],
    next: ({ admin }, situation) => [
      step(
        `Wait, or ask ${admin ?? 'its owner'} to use it or to run "quorum token-sign delete --scope user". Then run`,
        situation.retry(),
      ),
    ],
  },
  NOT_APPROVED: {
    meaning: "Signatures didn't arrive in time, or the HSMs rejected them",
    message: ({ where, detail }) => [
      `signatures are missing for ${formatWhere(where)}`,
      reason(detail),
    ],
    next: (_, situation) => [step('Request them again', situation.retry())],
  },
}

/** A user can't be changed or verified. */
export const USER_ROWS: RotationRows<UserProblem> = {
  USER_NOT_FOUND: {
    meaning: 'None of the HSMs that were asked has the user',
    message: ({ user, similar }) => [
      `none of the HSMs that were asked has the user ${user}`,
      similar.length === 0 ? '' : `Did you mean ${similar.join(' or ')}?`,
    ],
    next: (_, situation) => [step('List the users', situation.onClusters('users list'))],
  },
  USER_NOT_ROTATABLE: {
    meaning: 'The user is the working admin, belongs to AWS, or has a quorum key',
    message: (problem) => [`lockstep can't change ${problem.user}`, NOT_ROTATABLE[problem.reason]],
    next: ({ user }, situation) => [
      step(`Remove ${user} from lockstep.yaml or from this command`, situation.retry()),
    ],
  },
  USER_MISSING: {
    meaning: "Some HSMs don't have the user",
    skip: true,
    message: ({ user, where }) => [`${user} is missing on ${formatWhere(where)}`],
    next: (_, situation) => {
      const { retryCommand, summary } = situation
      if (summary?.alternate && !situation.hasBegun) {
        const repair = situation.command('repair', { 'current-password': false })
        return [step('Create it there first, with its current password', repair)]
      }
      return retryCommand.startsWith('rotate') &&
        retryCommand !== 'rotate rollback' &&
        !summary?.alternate
        ? [step('Create it there', situation.retry({ 'create-missing': true }))]
        : [step('Create it there, then run', situation.retry())]
    },
  },
  USER_NEEDS_MFA: {
    meaning: 'The user has MFA, and `--user-mfa` is missing',
    message: ({ user, where }) => [`${user} needs MFA on ${formatWhere(where)}`],
    next: addSigners,
  },
  USER_LOGGED_IN: {
    meaning: 'An application is logged in as the user',
    message: ({ user, where }) => [
      `${user} is logged in to ${formatWhere(where)}`,
      "AWS can't change the password of a logged-in user.",
    ],
    next: ({ where, user }, situation) => {
      if (situation.summary?.ofAdmin) return [step('End that session, then run', situation.retry())]
      const inUse = situation.summary?.alternate?.inUse ?? user
      const application = `the application in ${where.region}`
      const text =
        inUse === user ? `Stop ${application}` : `Move ${application} to ${inUse}, the user in use`
      return [step(`${text}, then run`, situation.retry())]
    },
  },
  NOT_VERIFIED: {
    meaning: 'A login with the password that was just set failed',
    skip: true,
    message: ({ user, where }) => [
      `${formatWhere(where)} rejected ${user} after the change`,
      'An application that still uses another password may have locked the user.',
    ],
    next: (_, situation) => [step('Set and verify the password again', situation.retry())],
  },
  USER_INCONSISTENT: {
    meaning: "The user's attributes differ between HSMs",
    skip: true,
    message: ({ user, where, attributes }) =>
      attributes.includes(UNREADABLE)
        ? [
            `can't read the attributes of ${user} on ${formatWhere(where)}`,
            `"user list" shows a value that lockstep doesn't know.`,
          ]
        : [
            `${user} differs between HSMs on ${formatWhere(where)}`,
            attributes.length === 0 ? '' : `What differs: ${attributes.join(', ')}.`,
          ],
    next: ({ attributes }, situation) => [
      attributes.includes(UNREADABLE)
        ? step(REPORT_DIALOG)
        : step("Make them the same with AWS's utility, then run", situation.retry()),
    ],
  },
  USER_LOCKED: {
    meaning: 'Failed logins have locked a user or an admin',
    skip: true,
    message: ({ user, where }) => [`${user} is locked on ${formatWhere(where)}`],
    next: ({ user, isAdmin, stored }, situation) => {
      const afterChange = situation.retry({ retry: true })
      if (isAdmin)
        return [
          throughSecondAdmin(situation),
          step('Have another admin change its password, then run', afterChange),
        ]
      if (isLeftAlone(user, situation))
        return [step("Unlock it by setting its password with AWS's utility, then run", afterChange)]
      const ways = withoutOldPassword(situation, stored).filter((way) => way !== false)
      return ways.length > 0
        ? ways
        : [step("Set its password with AWS's utility, then run", afterChange)]
    },
  },
  OLD_PASSWORD_REFUSED: {
    meaning:
      "An HSM rejected the old password, now or in an earlier run, so a rollback couldn't restore it",
    message: ({ user, where, typed, at }) => {
      const password = typed ? '--current-password' : "the store's current password"
      return [
        `${formatWhere(where)} rejected the old password of ${user}`,
        at === null
          ? `lockstep tried ${password}, which a rollback would set.`
          : `That was at ${formatTime(at)}. This run didn't try ${password}, because failed logins lock the user.`,
      ]
    },
    next: ({ typed, stored }, situation) => {
      const tryAgain = situation.retry(
        typed ? { retry: true } : { 'current-password': false, retry: true },
      )
      if (!typed)
        return [
          ...withoutOldPassword(situation, stored),
          step('Or, if the HSMs have it by now', tryAgain),
        ]
      return [
        step('Correct --current-password, then run', tryAgain),
        stored
          ? step("Or use the store's password", situation.retry({ 'current-password': false }))
          : withEmptyStore(situation),
      ]
    },
  },
  CHANGE_FAILED: {
    meaning: 'An HSM refused or failed the change',
    skip: true,
    message: ({ user, where, detail }) => [
      `can't change ${user} on ${formatWhere(where)}`,
      reason(detail),
    ],
    next: ({ user }, situation) => [
      step('Stop any application that is logged in as this user, then run', situation.retry()),
      situation.retryCommand === 'rotate resume' &&
        situation.summary?.direction === 'forward' &&
        !situation.summary.repair &&
        step(
          'Or, if the HSM rejects this password, use another',
          situation.retry({ 'new-password': situation.forUser(user, 'generate') }),
        ),
      !situation.has('transcript') && step(REPORT_DIALOG),
    ],
  },
}

/** A repair changes no admin while a rotation of one is open. */
const throughSecondAdmin = (situation: Situation) =>
  situation.retryCommand === 'rotate admin' &&
  !situation.hasBegun &&
  step(
    'If admin-store has the second admin, let it set the first',
    situation.onAdmins('repair', { retry: true }),
  )
