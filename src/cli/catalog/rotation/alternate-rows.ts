import { groupBy } from '../../../common/group-by.js'
import { sameName, userName } from '../../../common/hsm-user.js'
import type { AlternateProblem, UnsharedKey } from '../../../common/problems/rotation.js'
import { counted, cutShort } from '../../../common/text.js'
import { formatWhere } from '../../../hsm/target.js'
import type { NextStep } from '../../error-report.js'
import { commandsForKeys } from '../command-words.js'
import { type RotationRows, step } from '../row.js'
import type { Situation } from '../situation.js'
import { storeGet } from '../store-get.js'

const keyProblemsOf = ({ problems }: Situation) =>
  problems.filter((problem) => problem.code === 'KEYS_NOT_SHARED')

/**
 * CloudHSM CLI takes a login from the environment. At its prompt, a pasted command would be taken
 * for the password.
 */
const logInAs = (owner: string, { summary, line }: Situation): NextStep => {
  const text = `Only a key's owner can share it. Log in as ${owner}`
  const user = summary?.users.find((user) => sameName(userName(user), owner))
  if (summary === null || user === undefined) {
    return step(`${text}: export CLOUDHSM_ROLE=crypto-user and CLOUDHSM_PIN=${owner}:PASSWORD.`)
  }
  const file = `${owner}.pin`
  const label = user === summary.alternate?.to && 'pending'
  const copy = storeGet(summary, line, {}, { label, to: `file:${file}` })
  return step(
    text,
    `${copy} && export CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN="${owner}:$(cat ${file})" && rm ${file}`,
  )
}

/** @param keys of one cluster, one owner and one user to share with */
const shareCommands = (keys: readonly [Located, ...Located[]]): readonly string[] => {
  const [{ clusterId, shareWith }] = keys
  return commandsForKeys(
    keys,
    (key) =>
      `key share --cluster-id ${clusterId} --filter key-reference=${key} --username ${shareWith} --role crypto-user`,
  )
}

type Located = UnsharedKey & { readonly clusterId: string }

const shareSteps = (situation: Situation): readonly NextStep[] => {
  const keys = keyProblemsOf(situation).flatMap(({ keys, where }) =>
    keys.map((key) => ({ ...key, ...where })),
  )
  return [...groupBy(keys, ({ owner }) => owner)].flatMap(([owner, owned]) => [
    logInAs(owner, situation),
    ...[...groupBy(owned, ({ clusterId, shareWith }) => `${clusterId} ${shareWith}`).values()]
      .flatMap(shareCommands)
      .map((command) => step(`Share the keys of ${owner}`, command)),
  ])
}

/** Two users can't alternate. */
export const ALTERNATE_ROWS: RotationRows<AlternateProblem> = {
  KEYS_NOT_SHARED: {
    meaning: "The two users of `--alternate` don't see the same keys",
    message: (_, situation) => [
      "the two users can't use the same keys",
      ...keyProblemsOf(situation).map(({ where, keys, count }) => {
        const labels = keys.map(({ label, reference }) => label || reference)
        return `${counted(count, 'key')} not shared on ${formatWhere(where)}${labels.length > 0 ? ': ' : ''}${cutShort(labels, ', ', 3)}`
      }),
    ],
    next: (_, situation) => {
      // Only the run that has compared them has the keys.
      const isPartial = keyProblemsOf(situation).some(({ keys, count }) => keys.length < count)
      if (isPartial)
        return [step('To list them all, with the commands that share them', situation.retry())]
      return [
        ...shareSteps(situation),
        step('Log out, and continue', `unset CLOUDHSM_ROLE CLOUDHSM_PIN; ${situation.retry()}`),
      ]
    },
  },
  USER_IN_USE_REFUSED: {
    meaning: "With `--alternate`, an HSM no longer accepts the store's current password",
    message: ({ user, where }) => [
      `${formatWhere(where)} rejected the current password of ${user}`,
      "lockstep needs it to compare the keys, and won't try it again.",
    ],
    rollback: false,
    next: (_, situation) => [
      step('Cancel this rotation', situation.onRotation('rotate rollback')),
      step("Then set the store's current password on every HSM", situation.repair()),
    ],
  },
  OTHER_USER_IN_USE: {
    meaning: 'The secret has the password of a user that alternates with this one',
    message: ({ user, inUse }) => [
      `two users alternate in the secret of ${user}; ${inUse} is in use`,
    ],
    // Not as a command: only the store names the other user.
    next: ({ user, inUse, standby = inUse }) => {
      const users = [user, sameName(user, inUse) ? standby : inUse]
      return [
        step(`If that is right, name ${users.join(' and ')} in this order, with --alternate.`),
      ]
    },
  },
}
