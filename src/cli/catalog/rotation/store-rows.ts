import { sameName, type UserKey } from '../../../common/hsm-user.js'
import type { RecordProblem } from '../../../common/problems/rotation.js'
import { cutShort, formatTime, truncate } from '../../../common/text.js'
import { formatWhere } from '../../../hsm/target.js'
import { formatCommand } from '../../command-line.js'
import { EXIT } from '../../exit-codes.js'
import { type RotationRows, step } from '../row.js'
import type { Situation } from '../situation.js'

const chooseNewPassword = (situation: Situation) => [
  step('Have a new password generated', situation.retry({ 'new-password': 'generate' })),
  step('Or enter one', situation.retry({ 'new-password': 'prompt' })),
]

const typedForOthers = (situation: Situation) =>
  situation.typed('current-password').filter((value) => /^\w+:\w+=/.test(value))

/** The store may have the passwords of the other users. */
const promptFor = (user: UserKey, situation: Situation) =>
  situation.retry({
    'current-password': [...typedForOthers(situation), situation.forUser(user, 'prompt')],
  })

/** It names nothing that the record has, so it changes only what the settings name. */
const discardAndRepair = ({ line, isRecovery }: Situation) =>
  step(
    "Discard it, and set the store's current password, only for the users and clusters that you name",
    // A repair needs the primary, and a Region that isn't lost.
    formatCommand(line, isRecovery ? line.command : 'repair', { 'discard-pending': true }),
  )

const NOT_ACCEPTED = {
  refused: 'It may be a typo, so lockstep neither stored nor set it.',
  'refused-earlier':
    "An earlier one was refused. This run didn't try it, because failed logins lock the user.",
  impossible: "The user is missing or locked, so lockstep couldn't try it.",
}

const CHECK_WRITERS = step(
  "If it isn't yours, find out who can write the store, and rotate the password afterward.",
)

/** The store doesn't have what a rotation needs, or has what it can't use. */
export const RECORD_ROWS: RotationRows<RecordProblem> = {
  OLD_PASSWORD_UNKNOWN: {
    meaning:
      "The store doesn't have the old password, and neither `--current-password` nor `--no-rollback` is given",
    message: ({ user, alternate }) => [
      `the old password of ${user} isn't known`,
      alternate
        ? 'lockstep needs it to compare the keys of the two users.'
        : "Without it, you can't roll back.",
    ],
    next: ({ alternate }, situation) => [
      situation.has('due') &&
        step('For a job, set "current-password" to a source such as secretsmanager:ID.'),
      step(
        situation.has('due') ? 'Or run it once yourself' : 'Enter it at a prompt',
        situation.retry({ 'current-password': [...typedForOthers(situation), 'prompt'] }),
      ),
      !alternate && step('Or rotate without a rollback', situation.retry({ 'no-rollback': true })),
    ],
  },
  NEW_PASSWORD_MISSING: {
    meaning: 'The new password never reached the store',
    message: ({ user }) => [`the store has no new password for ${user}`],
    next: (_, situation) => chooseNewPassword(situation),
  },
  PASSWORD_NOT_IN_STORE: {
    meaning:
      "The store doesn't have the password that a repair, a rollback or `store:VERSION` needs",
    message: ({ user, version }) => {
      const which = version === '' || version === 'current' ? '' : `"${version}" `
      return [`the store has no password ${which}for ${user}`]
    },
    next: ({ user, version }, situation) => {
      const isRepair = situation.noun === 'repair'
      if (isRepair && !situation.hasBegun)
        return [step('Enter the one that your applications use', promptFor(user, situation))]
      const needsOld =
        situation.retryCommand === 'rotate rollback' || (situation.hasBegun && version === 'old')
      if (!isRepair && !needsOld) return chooseNewPassword(situation)
      return [
        step('Restore it in the store, then run', situation.retry()),
        step(
          `If it is lost, discard this ${situation.noun} and set a new password`,
          formatCommand(situation.line, 'rotate start', {
            'discard-pending': true,
            'new-password': 'generate',
            'no-rollback': true,
          }),
        ),
      ]
    },
  },
  PASSWORD_NOT_ACCEPTED: {
    meaning: 'The store is empty, and no cluster accepted the `--current-password` of a repair',
    message: ({ user, login }) => [
      `no cluster has accepted --current-password for ${user}`,
      NOT_ACCEPTED[login],
    ],
    next: ({ user, login, clusterId }, situation) => [
      login !== 'impossible' && step('Check it, then run', situation.retry({ retry: true })),
      situation.summary?.alternate
        ? step(
            `If no HSM has it, set it on ${clusterId} with AWS's utility, then run`,
            situation.retry({ retry: true }),
          )
        : step(
            'If no HSM has it, set it with a rotation',
            situation.command('rotate start', {
              'current-password': false,
              'new-password': situation.forUser(user, 'prompt'),
              'no-rollback': true,
              'create-missing': true,
            }),
          ),
    ],
  },
  STORE_HAS_OTHER_PASSWORD: {
    meaning: "A repair got a `--current-password` that isn't the store's",
    message: ({ user }) => [
      `the store has another password for ${user} than --current-password`,
      "A repair sets only the store's password.",
    ],
    next: (_, situation) => [
      step("To set the store's", situation.retry({ 'current-password': false })),
      step(
        'Or, if the HSMs have yours, rotate from it',
        situation.command('rotate start', { 'new-password': 'generate' }),
      ),
    ],
  },
  CLAIM_PARTLY_ACCEPTED: {
    meaning: 'Another tool changed the password in the secret, and only some clusters accept it',
    message: ({ user, accepted, refused }) => [
      `only some clusters accept the password of ${user} in the secret`,
      "Another tool wrote it, so lockstep doesn't set it on the others.",
      `Accepted: ${accepted.map(formatWhere).join(', ')}`,
      `Rejected, or the user is locked: ${refused.map(formatWhere).join(', ')}`,
    ],
    next: ({ alternate, missing }, situation) => {
      // A switch doesn't create the user in use, and would advise the repair that has just stopped.
      const skip = alternate ? missing.map(({ clusterId }) => clusterId) : []
      const changes = { 'no-rollback': !alternate, ...(skip.length > 0 && { skip }) }
      const rotation =
        situation.noun === 'repair'
          ? situation.startAgain('generate', changes)
          : situation.retry(changes)
      return [
        step('Give all of them a new password', rotation),
        skip.length > 0 && step('Then create the user where it is missing', situation.repair()),
      ]
    },
  },
  CLAIM_NAMES_STANDBY: {
    meaning: 'Another tool changed the secret to the standby, whose password a switch would change',
    message: ({ user }) => [
      `another tool has changed the secret to ${user}, the standby`,
      'Every cluster accepts that login. A switch would change it while applications use it.',
    ],
    next: (_, situation) => [
      step('Make it the user in use', situation.repair()),
      step('Then rotate', situation.retry()),
    ],
  },
  STORE_OF_OTHER_CLUSTERS: {
    meaning: "The store's password is for other clusters",
    message: ({ user, clusters }) => [
      `the stored password of ${user} is for other clusters`,
      `It is for ${cutShort(clusters)}.`,
    ],
    next: (_, situation) => [
      step(
        situation.summary?.ofAdmin
          ? 'Name those clusters too, or check --admin-store.'
          : 'Name those clusters too, or use another --store.',
      ),
      step('Then run', situation.retry()),
    ],
  },
  ROTATION_IN_PROGRESS: {
    meaning: 'The store already has a pending password for the user',
    exitCode: EXIT.paused,
    rollback: false,
    message: ({ rotationId, user, isRepair }, { noun }) => [
      rotationId === null
        ? `another tool has added a pending password for ${user}`
        : `${isRepair ? 'repair' : 'rotation'} ${rotationId} of ${user} isn't finished`,
      noun === 'repair' && !isRepair
        ? 'That comes first. Repair afterward, if it is still needed.'
        : '',
    ],
    next: ({ rotationId, user }, situation) => {
      if (rotationId === null)
        return [step('Let it finish, or remove that label. Then run', situation.retry())]
      // A command with a user that only the store names would let the record change that user.
      const isOwn = situation.summary?.users.some((own) => sameName(own, user)) ?? true
      if (!isOwn)
        return [step('Resume it with its own family or flags. Then run', situation.retry())]
      const otherRotation = { rotation: rotationId }
      const droppedFlags = {
        skip: false,
        reason: false,
        ticket: false,
        'pause-before': false,
        'create-missing': false,
      }
      return [
        step(
          'Continue it',
          situation.onRotation('rotate resume', { ...otherRotation, ...droppedFlags }),
        ),
        step('Or see how far it got', situation.onRotation('rotate status', otherRotation)),
      ]
    },
  },
  RECORD_MISSING: {
    meaning: "The store has neither the rotation's pending record nor how it ended",
    rollback: false,
    message: (_, { noun }) => [
      `the store has no record of this ${noun}`,
      'Check that it is the right store.',
    ],
    next: (_, situation) => [
      step("Set the store's current password on every HSM", situation.repair()),
      step(
        'Or see which clusters accept a password',
        situation.check({ 'current-password': 'prompt' }),
      ),
    ],
  },
  STORED_PASSWORD_INVALID: {
    meaning:
      'A password in the store has a control character, or is too short or too long for an HSM',
    message: ({ user, label }) => [
      `the store's ${label} password of ${user} can't be an HSM's`,
      "It has an invisible character or an impossible length, so lockstep didn't use it.",
    ],
    next: ({ user, label, canDoWithout = false }, situation) => {
      if (label === 'pending') return chooseNewPassword(situation)
      if (!situation.hasBegun) {
        const typed = {
          'current-password': situation.forUser(user, 'prompt'),
          'new-password': 'generate',
        }
        const without = {
          'current-password': false,
          'new-password': 'generate',
          'no-rollback': true,
        }
        return [
          step('Enter the one that the HSMs have', situation.retry(typed)),
          canDoWithout &&
            step('Or, if they differ, rotate without a rollback', situation.retry(without)),
        ]
      }
      // The HSMs may differ by now, so no old password would pass the checks of a start.
      const replace = situation.startAgain('generate', {
        'discard-pending': true,
        'no-rollback': true,
      })
      return [step("Replace this rotation by a new one, which can't be rolled back", replace)]
    },
  },
  STORE_FULL: {
    meaning: 'The secret has too many versions of the last day for a rotation and its rollback',
    message: ({ user }, { noun }) => [
      `the secret of ${user} has no room for a ${noun === 'repair' ? noun : 'rotation and its rollback'}`,
      'AWS keeps 100 versions of a secret, and deletes none that is less than a day old.',
    ],
    next: ({ until }, situation) => [
      step(
        `Stop other tools that write the secret. After ${formatTime(until)}, run`,
        situation.retry(),
      ),
      !situation.summary?.ofAdmin &&
        step(
          'If that is too late, create another secret for the applications, and name it with --store.',
        ),
    ],
  },
  RECORD_DAMAGED: {
    meaning: "The store has a record of a rotation that lockstep can't have written",
    rollback: false,
    message: ({ user, field }) => [
      `the record of a rotation of ${user} in the store is damaged`,
      field && `The field "${truncate(field, 60)}" isn't valid.`,
    ],
    next: (_, situation) => [CHECK_WRITERS, discardAndRepair(situation)],
  },
  RECORD_DOES_NOT_FIT: {
    meaning:
      "The store's rotation has other users or clusters than the family, or differs in `--alternate`",
    rollback: false,
    message: ({ extra, alternation }, { line }) => [
      `the rotation in the store doesn't fit ${line.family === null ? 'these flags' : `family ${line.family}`}`,
      extra.length > 0 ? `It would also change ${cutShort(extra)}.` : '',
      alternation ? 'Only one of the two has users that alternate.' : '',
    ],
    next: (_, situation) => [
      situation.line.family !== null &&
        step(
          'If you have changed the family since the start, undo that until the rotation has ended.',
        ),
      step(
        'If you started it with --user, --source, --destination or --alternate, repeat those flags.',
      ),
      CHECK_WRITERS,
      discardAndRepair(situation),
    ],
  },
  SCOPE_NOT_CONFIRMED: {
    meaning:
      "No family says what may change, and there is no terminal to ask on; `--yes` doesn't answer that",
    message: ({ users, clusters }) => [
      'only the store says what this rotation may change',
      `It would change ${cutShort(users)} on ${cutShort(clusters)}.`,
    ],
    next: () => [
      step(
        'Name the family, or repeat the --user, --source, --destination and --alternate of your start.',
      ),
      step('Or run this command in a terminal, which asks you.'),
    ],
  },
  CLUSTERS_BEHIND: {
    meaning: 'The store says that a cluster was skipped, and may not have the current password',
    exitCode: EXIT.issues,
    message: ({ clusters }) => [
      `${cutShort(clusters, ', ', 1)} ${clusters.length === 1 ? 'is' : 'are'} behind`,
      "A rotation has left HSMs there unverified, so they may refuse the store's current password.",
    ],
    next: ({ clusters: [cluster = ''], user }, situation) => [
      step(
        'Set the current password on every HSM',
        // Flags that name fewer clusters than the family would leave it behind again.
        situation.repair(
          situation.line.family === null ? {} : { source: false, destination: false, cold: false },
        ),
      ),
      step(
        'Until then, to copy the password that it has',
        formatCommand(situation.line, 'store get', {
          ...(user && { user }),
          cluster,
          to: 'file:cluster-password',
        }),
      ),
    ],
  },
}
