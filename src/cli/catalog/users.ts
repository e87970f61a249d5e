import type { UsersProblem } from '../../common/problems/users.js'
import type { Rows } from './row.js'
import { refused, usage } from './row.js'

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
  BAD_TARGET: usage('`--from` or `--to` names nothing that `users sync` can use', {
    unknown: ({ side, value, targets }) => [
      `--${side} can't be ${value}`,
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
