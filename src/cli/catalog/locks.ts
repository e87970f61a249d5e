import type { ClusterId, RotationId } from '../../common/ids.js'
import type { AwsCaller } from '../../common/problems/aws.js'
import { refusalOf } from '../../common/problems/aws-failure.js'
import type {
  LockHolder,
  LocksNotice,
  LocksProblem,
  TableItems,
} from '../../common/problems/locks.js'
import { refusalBehind } from '../../common/recorded-problems.js'
import { formatDuration, formatList, shellWord } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { wordsOfFailure } from './aws-failures.js'
import { awsCliAdvice, formatFlags } from './command-words.js'
import { ifLost, mayBeOutage } from './dr-advice.js'
import { formatFault } from './file-faults.js'
import { adviceOnRefusal } from './refusals.js'
import { locked, type Notices, type Rows, refused, type Words } from './row.js'
import type { Situation } from './situation.js'

const CHECK_OTHER_HOSTS =
  'Before you continue, check whether another host is working on these clusters.'

export const LOCKS_ROWS: Rows<LocksProblem> = {
  LOCKED: locked('Another run has the lock of a cluster', {
    'on-host': ({ clusterId, holder }) => inUse(clusterId, holder),
    'in-table': ({ clusterId, holder, leaseUntil, items }) => [
      ...inUse(clusterId, holder),
      `If that process has stopped, its lease expires at ${leaseUntil}.`,
      { text: 'To remove its lock now', command: unlockCommand(items, holder.rotationId) },
    ],
    'keeps-changing': ({ clusterId, table }, situation) => [
      `another program keeps changing the item of ${clusterId} in ${table}`,
      'Find out who can write the lock table.',
      withoutTable('Until then', situation),
    ],
    'by-checks': ({ clusterIds }) => [
      `other checks keep taking the lock of ${formatList(clusterIds)}`,
      'Check again later, and run fewer checks of these clusters at once.',
    ],
  }),
  LOCK_LOST: locked('The run has lost the lock of a cluster', {
    removed: ({ folder }) => [`this run's lock was removed from ${folder}`, CHECK_OTHER_HOSTS],
    'taken-over': ({ clusterId }) => [
      `another process has taken over the lock on ${clusterId}`,
      CHECK_OTHER_HOSTS,
    ],
    'not-renewed': ({ table, failure }, _, nested) => [
      `can't renew the lock in the table ${table}: ${failure === null ? 'its lease has expired' : nested(failure)[0]}`,
      ...adviceOnRefusal(refusalBehind(failure)),
      CHECK_OTHER_HOSTS,
    ],
  }),
  LOCK_DAMAGED: locked(
    'An item of the lock table is damaged',
    ({ clusterId, table, attributes, items }) => [
      `the item of ${clusterId} in ${table} is damaged`,
      `lockstep can't have written its ${formatList(attributes)}. Find out who can write the lock table.`,
      { text: 'To remove that, and the lock', command: unlockCommand(items, null) },
    ],
  ),
  LOCK_TABLE: refused("The lock table doesn't exist, or has another key", {
    missing: ({ table, access }) => [
      `the lock table ${table} doesn't exist in this account`,
      'If other hosts use a lock table, check its Region and account.',
      createTable('Otherwise, create it', table.slice(table.indexOf('/') + 1), access),
    ],
    'wrong-key': ({ table, access }) => [
      `the key of the lock table ${table} isn't the string "clusterId"`,
      createTable('Create another table', 'lockstep-locks', access),
    ],
  }),
  LOCK_UNREACHABLE: refused(
    "The lock table doesn't answer, or denies access",
    ({ table, failure, access }, situation) => {
      const [message, ...advice] = wordsOfFailure(failure, {
        access,
        allow: [
          'Allow dynamodb:GetItem and UpdateItem on the table, for the items of these clusters.',
        ],
        keyActions: 'kms:Decrypt',
      })
      return [
        `can't use the lock table ${table}\n${message}`,
        ...advice,
        refusalOf(failure) === undefined && withoutTable('If its Region is down', situation),
        mayBeOutage(failure) && ifLost(table.replace(/\/.*/, ''), situation),
      ]
    },
  ),
  LOCK_UNAVAILABLE: refused(
    "No lock can be taken in this host's state folder",
    ({ folder, fault }) => [
      `can't take a lock: ${folder} ${formatFault(fault)}`,
      'Set LOCKSTEP_STATE_DIR to a folder in which this account can create Unix sockets, such as one on a local disk.',
    ],
  ),
  FAILED_LOGINS_UNREADABLE: refused(
    "The count of a user's failed logins can't be read",
    ({ path, fault }) => [
      `can't read the count of failed logins: ${path} ${fault === null ? 'is damaged' : formatFault(fault)}`,
      'Restore the file.',
      {
        text: "If you know that the user isn't close to being locked, delete it",
        command: `rm -r ${shellWord(path)}`,
      },
    ],
  ),
}

export const LOCKS_NOTICES: Notices<LocksNotice> = {
  AWAITING_LEASE: ({ host, clusterId, waitMs }) =>
    `${host} has a lease on ${clusterId}. Waiting up to ${formatDuration(waitMs)} for it to end.`,
  CHECK_HAS_LOCK: ({ clusterId, waitMs }) =>
    `A check is using ${clusterId}. Waiting up to ${waitMs / 1000} s for it.`,
}

const inUse = (clusterId: ClusterId, { rotationId, user, host, pid, since }: LockHolder): Words => [
  `${clusterId} is in use by ${rotationId ?? 'lockstep users sync'}`,
  `Wait for process ${pid} of ${user} on ${host} to end. It has held the lock since ${since}.`,
]

const withoutTable = (condition: string, situation: Situation): Advice => {
  const text = `${condition}, make sure that no other host is rotating, and don't use it`
  // Without the table there's no lock to remove, and nothing in the rotation's way.
  if (situation.line.command === 'rotate force-unlock')
    return { text, command: situation.command('rotate resume', { lock: '' }) }
  return { text, flags: { lock: '' } }
}

/** The command that removes these clusters' locks. It needs no family. */
const unlockCommand = (
  { setting, access, clusterIds }: TableItems,
  rotationId: RotationId | null,
): string => {
  const clusters = clusterIds.map(
    (clusterId, index) => `--${index === 0 ? 'source' : 'destination'} ${clusterId}`,
  )
  const flags = formatFlags({
    rotation: rotationId,
    lock: `dynamodb:${setting}`,
    profile: access.profile,
    'role-arn': access.roleArn,
    'endpoint-url': access.endpointUrl,
  })
  return ['lockstep rotate force-unlock', flags, ...clusters].join(' ')
}

const SCHEMA = [
  '--attribute-definitions AttributeName=clusterId,AttributeType=S',
  '--key-schema AttributeName=clusterId,KeyType=HASH',
  '--billing-mode PAY_PER_REQUEST',
].join(' ')

const createTable = (text: string, name: string, access: AwsCaller): Advice =>
  awsCliAdvice(text, `dynamodb create-table --table-name ${name} ${SCHEMA}`, access)
