import { showCluster } from '../../../clusters/cluster.js'
import type { UserKey } from '../../../common/hsm-user.js'
import { looksLikePlace } from '../../../common/ids.js'
import type { Owner } from '../../../common/owner.js'
import type { RunProblem } from '../../../common/problems/rotation.js'
import { cutShort, formatTime } from '../../../common/text.js'
import type { Summary } from '../../../rotation/history/summary.js'
import { exceptCold } from '../../../rotation/record/cold.js'
import { EXIT } from '../../exit-codes.js'
import { type RotationRows, step } from '../row.js'
import type { Situation } from '../situation.js'
import { adviseLeftAlone, describeLeftAlone } from './left-alone.js'

const formatOwner = ({ pid, user, host }: Owner): string => `process ${pid} of ${user}@${host}`

const retry = (text: string) => (_: unknown, situation: Situation) => [
  step(text, situation.retry()),
]

/** After a rollback, a skipped HSM needs a repair only if the rotation may have changed it. */
const needsRepair = ({ outcome, hsmUsers, behind, cold }: Summary): boolean =>
  exceptCold(behind, cold).length > 0 ||
  outcome === 'completed' ||
  hsmUsers.some(({ state }) => state === 'new' || state === 'unknown')

/** The run as a whole can't begin or continue, or has ended with issues. */
export const RUN_ROWS: RotationRows<Exclude<RunProblem, { code: 'EXTERNAL' }>> = {
  CLONE_NOT_LISTED: {
    meaning: 'A clone of the source is neither a destination nor skipped',
    message: ({ clones }) => [
      `${cutShort(clones.map(showCluster), ', ', 1)} ${clones.length === 1 ? 'is also a clone' : 'are also clones'}`,
    ],
    next: ({ clones }, situation) => {
      const areEmpty = clones.every(({ hsmIds }) => hsmIds.length === 0)
      const flag = areEmpty ? 'cold' : 'destination'
      const typed = situation.typed(flag)
      const skip = [...situation.typed('skip'), ...clones.map(({ clusterId }) => clusterId)]
      // The flag replaces the list of a family or a plan.
      const isListedElsewhere =
        situation.typed('plan').length > 0 || (situation.line.family !== null && typed.length === 0)
      return [
        isListedElsewhere
          ? step(
              `Add it to ${areEmpty ? '"cold:"' : 'the destinations'} in lockstep.yaml, or make a new plan.`,
            )
          : step(
              areEmpty ? 'It has no HSMs, so name it as cold' : 'Change it too',
              situation.retry({ [flag]: [...typed, ...clones.map(showCluster)] }),
            ),
        situation.maySkip &&
          step('Or leave it with the password that it has', situation.retry({ skip })),
      ]
    },
  },
  BAD_SKIP: {
    meaning: '`--skip` names no HSM, cluster or Region of the rotation',
    exitCode: EXIT.usage,
    rollback: false,
    message: ({ value, known }, { noun }) => [
      value === null
        ? '--skip names no HSM, cluster or Region'
        : `--skip ${value} isn't part of this ${noun}`,
      `You can skip ${cutShort(known, ', ', 12)}.`,
    ],
    next: ({ value }, situation) => {
      const skip = situation
        .typed('skip')
        .filter((other) => other !== value && looksLikePlace(other))
      return [step('Run without it', situation.retryReplacing({ skip }))]
    },
  },
  EVERYTHING_SKIPPED: {
    meaning: 'Every cluster is skipped, lost or cold',
    message: () => ['no HSM is left: every cluster is skipped, lost or cold'],
    next: (_, situation) => [
      situation.hasBegun || situation.has('skip') || !situation.summary?.cold.length
        ? step('Run without --skip', situation.retryReplacing({ skip: false }))
        : step('Start a cold cluster, then run', situation.retryReplacing()),
    ],
  },
  CONFIRMATION_REQUIRED: {
    meaning: 'There is no terminal to ask on, and no `--yes`',
    message: () => ["can't ask for confirmation without a terminal"],
    next: (_, situation) => [step('Confirm in advance', situation.retry({ yes: true }))],
  },
  DECLINED: {
    meaning: 'You answered no',
    message: () => ['you answered no'],
    next: (_, situation) => [step('Try again', situation.retryReplacing())],
  },
  INTERRUPTED: {
    meaning: 'Ctrl-C, SIGTERM or SIGHUP stopped the run; the exit code is 130 if nothing changed',
    skip: true,
    message: () => ['interrupted by Ctrl-C or a signal'],
    next: (_, situation) => [
      step(situation.hasBegun ? 'Continue' : 'Start again', situation.retryReplacing()),
    ],
  },
  NO_ROTATION: {
    meaning: 'Neither the journal directory nor the store has the rotation',
    message: (_, situation) => [
      situation.line.family === null && !situation.has('store')
        ? 'no rotation found on this host'
        : 'no rotation found on this host or in the store',
    ],
    next: (_, situation) => [
      situation.line.family === null &&
        situation.typed('store').length === 0 &&
        step('If it ran on another host, add the name of its family, or its --store.'),
      situation.line.family !== null &&
        !situation.has('rotation') &&
        step('If lockstep has never rotated it, see whether it is ready', situation.check()),
      step("List this host's rotations", 'lockstep rotate list'),
    ],
  },
  CANNOT_REPLACE_PASSWORD: {
    meaning: '`resume --new-password` is too late, or the rotation sets no new password',
    exitCode: EXIT.refused,
    message: (_, { noun }) => [
      `this ${noun}'s password can't be replaced`,
      `Finish this ${noun}, then start a new rotation.`,
    ],
    next: retry('Finish it'),
  },
  OWNER_MAY_BE_RUNNING: {
    meaning: 'A process on another host may still be working on the rotation',
    exitCode: EXIT.locked,
    rollback: false,
    message: ({ owner }, { noun }) => [
      `${formatOwner(owner)} may still be running`,
      `It has had the ${noun} since ${formatTime(owner.since)}. To check, run ps -p ${owner.pid} there.`,
      'If it still runs, a takeover stops it before its next change.',
    ],
    next: (_, situation) => [
      step('If it has stopped, take over', situation.retryReplacing({ yes: true })),
      situation.offersRollback &&
        step('Or take over and roll back', situation.onRotation('rotate rollback', { yes: true })),
    ],
  },
  KILLED: {
    meaning: "The last run didn't record how it ended",
    message: ({ owner }) => [`${formatOwner(owner)} was killed or crashed`],
    next: retry('Continue'),
  },
  TAKEN_OVER: {
    meaning:
      'Another process took the rotation over, ended it, or changed the store before it began',
    exitCode: EXIT.locked,
    rollback: false,
    message: ({ owner }, { hasBegun }) => {
      if (owner !== null) return [`${formatOwner(owner)} took over`]
      return [hasBegun ? 'another process took over' : 'another process has just changed the store']
    },
    next: (_, situation) => [
      situation.hasBegun && !situation.summary?.ofAdmin
        ? step('See how far it got', situation.onRotation('rotate status'))
        : step('Try again', situation.retry()),
    ],
  },
  PAUSE_REQUESTED: {
    meaning: 'The rotation reached `--pause-before`',
    message: ({ before }) => [`stopped before the ${before} step, because of --pause-before`],
    next: (_, situation) => [step('Continue', situation.retry({ 'pause-before': false }))],
  },
  HOOK_FAILED: {
    meaning: '`--before-change` or `--after-change` failed',
    message: ({ hook, detail, isMissing }) =>
      isMissing
        ? ["the --after-change command failed earlier, and this run doesn't have it"]
        : [`the --${hook} command ${detail || 'failed'}`],
    next: ({ hook, isMissing }, situation) =>
      isMissing
        ? [
            step('Resume with the same --after-change as before.'),
            step(
              'Or, if you have done its work by hand',
              situation.retry({ 'after-change': 'true' }),
            ),
          ]
        : [
            step(
              hook === 'after-change' ? 'Fix it, then run it again' : 'Fix it, then continue',
              situation.retry(),
            ),
          ],
  },
  CANNOT_ROLL_BACK: {
    meaning: "HSMs may have changed, and the old password isn't known",
    exitCode: EXIT.refused,
    message: () => ["can't roll back, because the old password isn't known"],
    next: retry('Finish the rotation'),
  },
  ROLLBACK_TOO_LATE: {
    meaning: 'A rollback came after lockstep had begun to make the new password current',
    message: (_, { summary }) => {
      if (summary?.repair) return ['a repair has nothing to roll back']
      if (summary?.outcome === 'paused')
        return ["can't roll back, because the new password is verified and becomes current"]
      return ["can't roll back, because the rotation has finished"]
    },
    next: ({ versions, lastSwitch }, situation) => {
      if (situation.summary?.outcome === 'paused')
        return [step(`Finish the ${situation.noun} first`, situation.retry())]
      if (lastSwitch !== undefined) {
        const rollback = situation.onRotation('rotate rollback', { rotation: lastSwitch })
        return [step('To switch back to the other user, roll back the last switch', rollback)]
      }
      if (situation.summary?.repair) return [step('It set the password that the store had.')]
      const users = Object.keys(versions) as UserKey[]
      // Skipped HSMs may still be down, and they have the old password.
      const skip = (situation.summary?.skipped ?? []).map(
        ({ clusterId, hsmId }) => hsmId ?? clusterId,
      )
      if (users.length === 0 || users.length < (situation.summary?.users.length ?? 0)) {
        return [
          step(
            'Enter the old password for a new rotation',
            situation.startAgain('prompt', { skip }),
          ),
        ]
      }
      const passwords = users.map((user) => situation.forUser(user, `store:${versions[user]}`))
      return [
        step(
          'Restore the old password with a new rotation',
          situation.startAgain(passwords, { skip }),
        ),
      ]
    },
  },
  HSMS_SKIPPED: {
    meaning: 'The rotation or repair has ended without some HSMs',
    message: (_, { summary }) => {
      const [first, ...others] = summary === null ? [] : describeLeftAlone(summary)
      if (first !== undefined) return [first, ...others]
      const skipped = (summary?.skipped ?? []).map(({ clusterId, hsmId }) => hsmId ?? clusterId)
      return [`skipped ${cutShort(skipped, ', ', 1)}`]
    },
    next: (_, situation) => {
      const { summary } = situation
      if (summary?.skipped.some(({ because }) => because))
        return adviseLeftAlone(summary, situation)
      if (summary === null || !needsRepair(summary)) return []
      return [
        step(
          'When the skipped HSMs are back, repair them before applications log in',
          situation.repair(),
        ),
      ]
    },
  },
  COPY_OUTDATED: {
    meaning: "The rotation has ended, and a Region's copy of the secret lacks the current password",
    message: ({ regions }, { summary }) => [
      `the secret in ${cutShort(regions, ', ', 1)} didn't serve the current password`,
      summary?.ofAdmin
        ? 'A failover to that Region would need it.'
        : 'Applications that read it there would lock the user. Keep them stopped until it does.',
    ],
    next: (_, situation) => [
      situation.summary?.ofAdmin
        ? step(
            'When AWS lists that replica as in sync, run',
            situation.summary.outcome === 'paused'
              ? situation.retry()
              : situation.check({ 'admin-login': true }),
          )
        : step(
            'See whether it has caught up, and how to replace a stuck replica',
            situation.onClusters('check', { 'no-login': true, 'current-password': false }),
          ),
    ],
  },
  JOURNAL_MODIFIED: {
    meaning: "The journal doesn't match the checkpoint in the store",
    message: () => [
      "the journal doesn't match the checkpoint in the store",
      "It was modified or damaged, so don't rely on what it says. Resume and rollback don't need it.",
    ],
    next: (_, situation) => [
      situation.summary?.outcome === 'paused' && step('Continue', situation.retry()),
    ],
  },
}
