import { showCluster } from '../../clusters/cluster.js'
import { groupBy } from '../../common/group-by.js'
import { isClusterId } from '../../common/ids.js'
import type { TargetName, UsersProblem } from '../../common/problems/users.js'
import { cutShort } from '../../common/text.js'
import { type Rows, refused, usage, type Words } from './row.js'

/** Names clusters with CloudHSM CLI, and HSMs with CMU. */
export const formatTargets = (targets: readonly TargetName[]): string =>
  [...groupBy(targets, showCluster)]
    .map(([cluster, alike]) =>
      alike[0].id === alike[0].clusterId
        ? cluster
        : `${cutShort(alike.map(({ id }) => id))} (${alike[0].region})`,
    )
    .join(', ')

const cannotReplicate = (
  { user, targets }: { user: string; targets: readonly TargetName[] },
  reason: string,
): Words => [`can't replicate ${user} to ${formatTargets(targets)}\n${reason}`]

export const USERS_ROWS: Rows<UsersProblem> = {
  SAME_PASSWORD: usage('The new password is the same as the current one', ({ user, isDue }) => [
    `the new password of ${user} is the same as the current one`,
    isDue && 'With --due, --new-password must give another password each time. "generate" does.',
  ]),
  USERS_CHANGED: refused(
    'The users on the HSMs changed while `users sync` waited for an answer',
    () => [
      'the users on the HSMs have changed since the plan',
      { text: 'See the new plan', flags: {} },
    ],
  ),
  USER_MISSING: refused("The origin of `users sync` doesn't have the user", {
    'on-origin': ({ user, from, holder }) => [
      `${from} has no user ${user}`,
      { text: 'Replicate it from where it exists', flags: { from: holder } },
    ],
  }),
  USER_EXISTS: refused('A destination of `users sync` has the user already', (problem) =>
    cannotReplicate(
      problem,
      'At least one HSM there has it. With CloudHSM CLI, lockstep replicates only to clusters without the user.',
    ),
  ),
  USER_ID_TAKEN: refused(
    "On a destination of `users sync`, another user has the user's ID",
    (problem) =>
      cannotReplicate(
        problem,
        `Its ID ${problem.userId} belongs to another user there, which syncUser could overwrite.`,
      ),
  ),
  USER_ID_DIFFERS: refused('On a destination of `users sync`, the user has another ID', (problem) =>
    cannotReplicate(problem, 'It has another ID there, and syncUser names users by ID.'),
  ),
  USER_HAS_KEYS: refused(
    'The user has MFA or a quorum key, which `syncUser` might not keep',
    (problem) =>
      cannotReplicate(
        problem,
        "It has MFA or a quorum key, and AWS doesn't document whether syncUser keeps them.",
      ),
  ),
  BAD_TARGET: usage('`--from` or `--to` names nothing that `users sync` can use', {
    unknown: ({ side, value, targets }) => [
      value === null ? `--${side} names no HSM or cluster` : `--${side} can't be ${value}`,
      /^\d+$/.test(value ?? '') &&
        targets.every(isClusterId) &&
        'Only CMU has server IDs. CloudHSM CLI replicates whole clusters.',
      `Name one of these: ${targets.join(', ')}.`,
    ],
    hsm: ({ side, value, corrected }) => [
      `--${side} can't be ${value}`,
      {
        text: 'CloudHSM CLI replicates whole clusters. Name the cluster',
        flags: { [side]: corrected },
      },
    ],
    same: ({ value }) => [
      `${value} is both the source and the only destination`,
      'Name another cluster or HSM with --destination and --to.',
    ],
  }),
}
