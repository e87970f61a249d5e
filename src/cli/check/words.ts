import { OLD_BACKUP_DAYS } from '../../check/cold-backups.js'
import type { Fact, Finding, UserDifference } from '../../check/findings.js'
import { showCluster } from '../../clusters/cluster.js'
import { userKey } from '../../common/hsm-user.js'
import { codeOf, type Problem } from '../../common/problems/problem.js'
import type { ReplicaRef } from '../../common/problems/store.js'
import { counted, firstLine, formatDay, formatMinute } from '../../common/text.js'
import { declaredIn } from '../../family/members.js'
import { formatWhere } from '../../hsm/target.js'
import type { DriftField } from '../../users/drift.js'
import { errorOf } from '../advice/advise.js'
import { repairOtherUser } from '../advice/users-commands.js'
import { formatWarning, headlineOf } from '../catalog/catalog.js'
import { awsCliAdvice, formatFlags } from '../catalog/command-words.js'
import { toFailBack, toFailOver } from '../catalog/dr-advice.js'
import { formatProblems, problemAdvice } from '../catalog/regions.js'
import { step, type Words } from '../catalog/row.js'
import {
  addReplica,
  copyIsSeparate,
  replaceReplica,
  replicationFailed,
} from '../catalog/secret-advice.js'
import {
  effectOfClaim,
  effectOfTwoLogins,
  formatKeys,
  OVERWRITE_SECOND_LOGIN,
} from '../catalog/secret-shapes.js'
import { formatTargets } from '../catalog/users.js'
import { typedValues } from '../command-line.js'
import { type Advice, type NextStep, resolveAdvice } from '../error-report.js'
import { formatAge } from './age.js'
import type { WordedFinding } from './document.js'
import { KEY_ROWS } from './key-words.js'
import { type Called, CHECK_ONLY, command, type Row, type Rows } from './row.js'
import { wordsOfTarget } from './target-words.js'

type OwnCode = Exclude<Fact['code'], 'PROBLEM' | 'NOTICE'>

const unlessItCatchesUp = (copy: ReplicaRef, called: Called): readonly Advice[] => {
  const again = step(
    'AWS usually catches up within seconds, so check again',
    command(called, 'check'),
  )
  // The primary can differ from itself only for a moment.
  if (copy.region === copy.secret.access.region) return [again]
  return [again, step('If it stays that way, replace the replica.'), ...replaceReplica(copy)]
}

/** Without a store, only a new rotation can give every HSM one password. */
const setPassword = (text: string, called: Called): NextStep =>
  called.settings.store === undefined
    ? step('To give every HSM one password, rotate it. That needs a store: see docs/repair.md.')
    : step(text, command(called, 'repair'))

const rotateFromPrompt = (called: Called): string =>
  command(called, 'rotate start', { 'current-password': 'prompt' })

const formatPlaces = ({ targets, partly }: UserDifference): string => {
  const whole = formatTargets(targets.filter((target) => !partly.includes(target)))
  const some = partly.map(
    (target) => `${target.hsms.length === 2 ? 'an HSM' : 'some HSMs'} of ${showCluster(target)}`,
  )
  return [whole, ...some].filter(Boolean).join(', ')
}

/**
 * How a user differs, and what AWS's utility does about it. Source: AWS CloudHSM User Guide,
 * `troubleshoot-sdk5-inconsistent-value`, `manage-2fa`, `quorum-authentication`.
 */
const DIFFERENCES: Readonly<Record<DriftField, readonly [words: string, byHand: string]>> = {
  role: [
    'has another role',
    "Delete it under both roles, then create it with the right one. You can't delete a user that owns keys.",
  ],
  missing: [
    'is missing',
    'Create it there with the password that it has elsewhere (user create, or createUser).',
  ],
  locked: [
    'is locked',
    'Stop the application that uses a wrong password. Then set the password to unlock the user (user change-password, or changePswd).',
  ],
  mfa: [
    'differs in MFA',
    'Deregister MFA, change the password, then register MFA again (user change-mfa, or changePswd -2fa).',
  ],
  quorumKey: [
    'differs in its quorum key',
    'Register the key on every HSM (user change-quorum, or registerQuorumPubKey).',
  ],
  userId: ['has another ID', "You can rotate it, but you can't replicate it there."],
  failedLogins: [
    'has failed logins',
    'If an application uses a wrong password, stop it before it locks the user.',
  ],
}

const formatDifference = (difference: UserDifference): string =>
  `${userKey(difference.user)} ${DIFFERENCES[difference.field][0]} on ${formatPlaces(difference)}`

const STOP_APPLICATION = 'Stop the application that uses a wrong password'

/** The words of each finding that isn't a problem or a warning of other commands too. */
export const FINDING_ROWS: Rows<OwnCode> = {
  REGION_LOST: {
    meaning: 'The family has failed over without this Region, which may answer again by now',
    say: ({ region, answers }, called) =>
      answers
        ? [
            `${region} is lost, but answers again\nIts clusters and its secret may have other passwords, so keep its applications stopped.`,
            toFailBack('Take it back', called),
          ]
        : [`${region} is lost`, toFailBack('When it answers again, take it back', called)],
  },
  CLONE_NOT_LISTED: {
    meaning: "AWS lists a clone that the family doesn't have, so rotations refuse to start",
    why: ({ region }) => `${region} has a clone that isn't listed`,
    say: ({ region, clusterId, isEmpty }, called) => {
      const flag = isEmpty ? 'cold' : 'destination'
      const clones = [...typedValues(called.line, flag), `${region}/${clusterId}`]
      const list = isEmpty ? '"cold:"' : 'the destinations'
      return [
        `${region}/${clusterId} is also a clone\nIt may have an older password.`,
        called.line.family === null
          ? step('Check it too', command(called, 'check', { [flag]: clones }))
          : step(`Add it to ${list} in lockstep.yaml, then run`, command(called, 'check')),
      ]
    },
  },
  COLD_BACKUP_OLD: {
    meaning: `A cold cluster's newest backup is more than ${OLD_BACKUP_DAYS} days old`,
    say: ({ region, clusterId, days }, called) => [
      `the backup of cold ${region}/${clusterId} is ${days} days old\nIf you have made keys since, start the cluster, copy them, and go cold again.`,
      called.line.family !== null &&
        step('The runbook has the steps', command(called, 'dr runbook')),
    ],
  },
  COLD_BACKUP_DELETED: {
    meaning: "A cold cluster's newest backup was deleted or has expired, and can still be restored",
    say: ({ cluster, backupId }) => {
      const backup = formatFlags({ 'backup-id': backupId })
      return [
        `AWS is deleting the newest backup of cold ${cluster.region}/${cluster.clusterId}\nIt's gone within 7 days. If it has expired, first extend its cluster's backup retention.`,
        awsCliAdvice('Restore it', `cloudhsmv2 restore-backup ${backup}`, cluster),
      ]
    },
  },
  BACKUPS_NOT_LISTED: {
    meaning: "AWS didn't list the backups of a Region",
    say: ({ region, problem }, called) => [
      `can't list the backups in ${region}\n${formatProblems([problem]).join('\n')}`,
      ...problemAdvice([problem]),
      problem.failure.kind === 'denied' &&
        step(
          'To see the permissions that it needs',
          command(called, 'doctor', { 'print-policy': true }),
        ),
    ],
  },

  USER_MISSING: {
    meaning: "HSMs don't have the user that the applications log in as",
    why: ({ user, region }) => `${userKey(user)} is missing in ${region}`,
    say: (finding, called) => [
      formatDifference(finding),
      setPassword('Create it there', called),
      called.settings.store !== undefined &&
        step(
          'A new user has no keys, so compare them',
          command(called, 'check', { keys: true, 'no-login': false }),
        ),
    ],
  },
  USER_LOCKED: {
    meaning: 'Failed logins have locked the user that the applications log in as',
    why: ({ user, region }) => `${userKey(user)} is locked in ${region}`,
    say: (finding, called) => [
      formatDifference(finding),
      setPassword(`${STOP_APPLICATION}, then unlock the user`, called),
    ],
  },
  USER_DIFFERS: {
    meaning: 'A user is missing or locked on some HSMs, or has other attributes there',
    why: ({ user, field, region }) => `${userKey(user)} ${DIFFERENCES[field][0]} in ${region}`,
    say: (finding, called) => {
      const { user, field, targets, partly, origin, severity } = finding
      // A missing user is an error only if it's a crypto user that the source has.
      const isNeeded = field === 'missing' && severity === 'error'
      const repair = isNeeded && partly.length > 0 && repairOtherUser(user, called)
      if (origin === null) return [formatDifference(finding), repair || step(DIFFERENCES[field][1])]
      const sync = command(called, 'users sync', {
        user: userKey(user),
        from: origin.id,
        to: targets.map(({ id }) => id),
        ...(called.settings.admins === undefined && { admin: origin.admin }),
      })
      return [formatDifference(finding), step('Replicate it there, with its password', sync)]
    },
  },
  USER_ONLY_HERE: {
    meaning: "A clone has a user that the source doesn't have",
    why: ({ user, region }) => `${userKey(user)} is in ${region}, but not in the source`,
    say: ({ user, targets }, called) => [
      `${userKey(user)} exists on ${formatTargets(targets)}, but not on the source\nIt may have been deleted there on purpose. Deleting it here would delete its keys.`,
      step('Compare the users', command(called, 'users list')),
    ],
  },

  LOGIN_REFUSED: {
    meaning: 'A cluster refused the password, in this check or an earlier one',
    why: ({ region }) => `${region} refuses the password`,
    say: ({ user, where, at, isStored, isInDoubt }, called) => {
      const password = isStored ? 'the current password' : 'the password that you gave'
      const message = `${formatWhere(where)} refused ${password} of ${user}`
      const earlier = `That was at ${formatMinute(at ?? '')}. It wasn't tried again, because failed logins lock the user.`
      const retry = command(called, 'check', { retry: true })
      return [
        at === null ? message : `${message}\n${earlier}`,
        ...stepsAfterRefusal(isStored, isInDoubt, called),
        (at !== null || !isStored) && step('If you have corrected it since, try once more', retry),
      ]
    },
  },
  ADMIN_LOGIN_BLOCKED: {
    meaning: "The admin's last login failed, so rotations and repairs stop until one succeeds",
    say: ({ admin, where }, called) => [
      `the last login of admin "${admin}" to ${formatWhere(where)} failed\nUntil one succeeds, no job rotates the family.`,
      step(
        'Check the password, then try once more',
        command(called, 'check', { 'admin-login': true, retry: true }),
      ),
    ],
  },
  LOGIN_NEEDS_MFA: {
    meaning: "The user has MFA, and a check doesn't ask for signatures",
    why: ({ user }) => `${user} has MFA`,
    say: ({ user, where }, called) => [
      `can't log in as ${user} on ${formatWhere(where)}, because it has MFA`,
      step('Check all else', command(called, 'check', { 'no-login': true, 'admin-login': false })),
    ],
  },
  LOGIN_TOO_RISKY: {
    meaning: 'Another failed login would bring the user too close to being locked',
    why: ({ user, region }) => `a login could lock ${user} in ${region}`,
    say: ({ user, where, failures, unanswered }, called) => {
      const limit = { 'lockout-limit': String(failures + 3), retry: failures > unanswered }
      const oneMore = step(
        'If you are sure of the password, allow one more login',
        command(called, 'check', limit),
      )
      // No repair is advised then: it would have to stop applications that may be working.
      if (unanswered > 0) {
        return [
          `${user} may be close to being locked on ${formatWhere(where)}\n${counted(unanswered, 'login')} got no answer, and may have failed. So lockstep didn't try another.`,
          oneMore,
        ]
      }
      return [
        `${user} is close to being locked on ${formatWhere(where)}\nIt has ${counted(failures, 'failed login')}, so lockstep didn't try another.`,
        setPassword(`${STOP_APPLICATION}, then reset the count`, called),
        oneMore,
      ]
    },
  },
  PASSWORD_NOT_GIVEN: {
    meaning: 'There is neither a store nor `--current-password`',
    why: () => 'no password to log in with',
    say: ({ user }, called) => [
      `can't log in as ${user}, because no store has its password`,
      step('Enter it', command(called, 'check', { 'current-password': 'prompt' })),
      step('Or check all else', command(called, 'check', { 'no-login': true })),
    ],
  },
  STORE_HAS_OTHER_PASSWORD: {
    meaning: "`--current-password` logs in, and isn't the store's",
    why: () => 'the store has another password',
    say: ({ user }, called) => [
      `the password that you gave logs in as ${user}, but the store has another`,
      step('See where the one in the store logs in', command(called, 'check', CHECK_ONLY)),
      step('Or rotate from the one that you gave', rotateFromPrompt(called)),
    ],
  },

  ...KEY_ROWS,

  PASSWORD_NOT_STORED: {
    meaning: 'The store has no password of the user',
    why: () => 'never rotated: no password in the store',
    say: ({ user }, called) => [`the store has no password of ${user}`, ...firstSteps(called)],
  },
  CLUSTER_BEHIND: {
    meaning: 'The store says that a cluster missed a change, and may have an older password',
    why: ({ region, clusterId }) => `${region ?? clusterId} is behind`,
    say: ({ user, region, clusterId, since }, called) => {
      const cause =
        since === null
          ? "The store's list of skipped clusters can't be read."
          : `It was skipped on ${formatDay(since)}.`
      return [
        `${clusterId}${region === null ? '' : ` (${region})`} may not have the current password of ${user}\n${cause}`,
        setPassword('Set the password there', called),
      ]
    },
  },
  SECRET_CHANGED: {
    meaning: 'Another tool has replaced the password in the secret',
    why: () => 'another tool changed the secret',
    say: ({ user, at, hasPassword, isRotating }, called) => {
      const cure = hasPassword
        ? 'Keep the change if the clusters accept it, and else undo it'
        : 'Undo the change'
      return [
        `another tool changed the secret of ${user}\nAWSCURRENT is a version of ${formatMinute(at)}.\n${effectOfClaim(hasPassword)}`,
        isRotating
          ? step('The open rotation undoes that when it ends.')
          : setPassword(cure, called),
      ]
    },
  },
  SECRET_KEYS_DISAGREE: {
    meaning: 'A key that applications read, such as `pin`, has another login than the password',
    why: () => 'the secret has two logins',
    say: ({ user, names }, called) => [
      `the secret of ${user} has a second login in ${formatKeys(names)}\n${effectOfTwoLogins(names)}`,
      setPassword(OVERWRITE_SECOND_LOGIN, called),
    ],
  },
  COPY_DIFFERS: {
    meaning: "A Region's copy of the secret serves another password or PIN than the primary",
    why: ({ region }) => `${region} serves another password`,
    say: ({ copy }, called) => [
      `${copy.secret.name} serves another password in ${copy.region} than the primary`,
      ...unlessItCatchesUp(copy, called),
    ],
  },
  REPLICA_STUCK: {
    meaning: 'AWS has reported a replica as in progress for 10 s, so it lacks the last changes',
    why: ({ region }) => `replication to ${region} is stuck`,
    say: ({ copy }, called) => [
      `replicating ${copy.secret.name} to ${copy.region} doesn't finish`,
      ...unlessItCatchesUp(copy, called),
    ],
  },
  COPY_SEPARATE: {
    meaning: 'A Region has another secret of the same name, instead of a replica',
    why: ({ region }) => `the secret in ${region} isn't a replica`,
    say: ({ copy }) => copyIsSeparate(copy),
  },
  REPLICA_FAILED: {
    meaning: 'AWS has stopped replicating the secret to a Region',
    why: ({ region }) => `replication to ${region} failed`,
    say: ({ copy }) => replicationFailed(copy),
  },
  NO_REPLICA: {
    meaning: 'A Region of the family has no replica of the secret',
    why: ({ copy }) => `no replica in ${copy.region}`,
    say: ({ copy }) => [
      `${copy.secret.name} has no replica in ${copy.region}`,
      addReplica(copy, "Add one, or it can't be read without the primary"),
    ],
  },
  PASSWORD_DUE: {
    meaning: 'The password is as old as `every`, and the next scheduled run changes it',
    why: () => 'due',
    say: ({ ageMs, everyMs }, called) => [
      `the password is due: ${formatAge(ageMs ?? 0, everyMs)}`,
      step('If no job does it, rotate it', command(called, 'rotate start')),
    ],
  },
  PASSWORD_OVERDUE: {
    meaning: 'The password is more than a day older than `every`, or was never rotated',
    why: ({ ageMs }) => (ageMs === null ? 'never rotated' : 'overdue'),
    say: ({ ageMs, everyMs }, called) => [
      ageMs === null
        ? "the store doesn't show that the password was ever rotated"
        : `the password is overdue: ${formatAge(ageMs, everyMs)}\nIf a job should have rotated it, find out why it didn't.`,
      step('Rotate it', command(called, 'rotate start')),
    ],
  },

  SCHEDULE_ON_HOLD: {
    meaning: 'The last rotation was rolled back, so `--due` starts none until you complete one',
    why: () => 'not rotated since a rollback',
    say: ({ at }, called) => [
      `the last rotation was rolled back on ${formatDay(at)}\nScheduled rotations (--due) are on hold.`,
      step(
        called.line.command === 'dr failover'
          ? 'After the failback, rotate once'
          : 'When the cause of the rollback is fixed, rotate',
        command(called, 'rotate start'),
      ),
    ],
  },
  ROTATION_RUNNING: {
    meaning: 'lockstep is changing these clusters right now, so no login was made',
    why: () => 'a rotation is running',
    say: ({ rotationId }, called) => [
      `${rotationId === null ? 'another lockstep command is using the clusters' : `rotation ${rotationId} is running`}, so the logins weren't checked`,
      step('When it has ended, check again', command(called, 'check')),
    ],
  },
  ROTATION_PAUSED: {
    meaning: 'A rotation has paused, so the HSMs may have different passwords',
    why: ({ problem }) => `paused${causeOf(problem, ': ')}`,
    say: ({ rotationId, since, problem }, called) => [
      `rotation ${rotationId} is paused\nIts last run began at ${formatMinute(since)}${causeOf(problem, '. Reason for the pause: ')}.`,
      ...continueSteps(called),
    ],
  },
  ROTATION_STOPPED: {
    meaning: "A rotation is open and didn't pause: its process was killed, or can't be seen",
    why: ({ owner, mayRun }) =>
      `${mayRun ? 'unfinished rotation' : 'killed rotation'} of ${formatMinute(owner.since)}`,
    say: ({ rotationId, owner, mayRun }, called) => [
      `rotation ${rotationId} ${mayRun ? "isn't finished" : 'was killed, or cut off from the store'}\nProcess ${owner.pid} on ${owner.host} has had it since ${formatMinute(owner.since)}, and ${mayRun ? 'may still be running' : 'no process has its locks'}.`,
      ...continueSteps(called),
    ],
  },
}

const causeOf = (problem: Problem | null, before: string): string =>
  problem === null ? '' : `${before}${headlineOf(problem)}`

const continueSteps = (called: Called): NextStep[] => {
  const { silentPrimary: region } = called
  const status = step('See how far it got', command(called, 'rotate status'))
  const resume = command(called, 'rotate resume')
  if (!region) return [status, step('Continue it', resume)]
  return [
    toFailOver(`If ${region} is lost, fail over, which also ends this rotation`, [region], called),
    step(`Or, when ${region} is back, continue it`, resume),
  ]
}

const firstSteps = (called: Called): NextStep[] => {
  const isSet = declaredIn(called.settings).currentPasswords !== undefined
  const password = isSet ? {} : { 'current-password': 'prompt' }
  return [
    step('Rotate it for the first time', command(called, 'rotate start', password)),
    step('Or store the password that the HSMs have', command(called, 'repair', password)),
  ]
}

/** If no cluster accepts a password, it may be a typo, which a repair would set on every HSM. */
const stepsAfterRefusal = (isStored: boolean, isInDoubt: boolean, called: Called): NextStep[] => {
  if (!isStored) return isInDoubt ? [] : [setPassword("Set the store's password there", called)]
  if (!isInDoubt) return [setPassword('Set the password there', called)]
  return [
    setPassword('No cluster has accepted it. If the store is right, set its password', called),
    step('If the store is wrong, rotate from the one that the HSMs have', rotateFromPrompt(called)),
  ]
}

const wordsOfProblem = (problem: Problem, called: Called): Words => {
  const { message, next } = errorOf(problem, called.line)
  if (problem.code === 'STORE_MISSING' && problem.reason === 'file')
    return [message, ...next, ...firstSteps(called)]
  if (problem.code === 'STORE_UNREADABLE' && next.length === 0)
    return [message, step('When Secrets Manager answers, check again', command(called, 'check'))]
  return wordsOfTarget(problem, message, called) ?? [message, ...next]
}

const rowOf = (code: OwnCode) => FINDING_ROWS[code] as Row<Finding>

/** Words a finding, with commands that can be pasted. */
export const wordFinding = (finding: Finding, called: Called): WordedFinding => {
  const { severity, region } = finding
  const worded = (code: string, [message, ...steps]: Words): WordedFinding => {
    return { code, severity, region, message, next: resolveAdvice(steps) }
  }
  if (finding.code === 'NOTICE')
    return worded(finding.notice.code, [formatWarning(finding.notice, called.line)])
  if (finding.code === 'PROBLEM')
    return worded(codeOf(finding.problem), wordsOfProblem(finding.problem, called))
  return worded(finding.code, rowOf(finding.code).say(finding, called))
}

/** A finding in a few words, for a list of families. */
export const whyOf = (finding: Finding, called: Called): string => {
  const isOwn = finding.code !== 'PROBLEM' && finding.code !== 'NOTICE'
  const why = isOwn ? rowOf(finding.code).why?.(finding) : undefined
  return why ?? firstLine(wordFinding(finding, called).message)
}
