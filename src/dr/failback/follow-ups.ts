// What is left to do after a failback, even if nothing has gone wrong. It comes after the advice of
// after-failback.ts, such as finishing a rotation, and doesn't affect the exit code.

import { Message } from '../../core/errors/errors.js'
import { formatList } from '../../core/text/format.js'
import type { Advice } from '../../family/next-step/advice.js'
import { toStep } from '../../family/next-step/to-step.js'
import type { Finding } from '../../family/results/findings.js'
import { isExcepted } from '../../key-sync/compare.js'
import { wasContacted } from '../../rotation/model/change-context.js'
import { regionNames } from '../../rotation/plan/stages.js'
import type { PlannedChange } from '../../rotation/run-change.js'
import type { FailbackRejoin } from './rejoin.js'

/** A task, with the note that names it if something else is the next step. */
interface FollowUp {
  readonly advice: Advice
  readonly code: Finding['code']
  readonly note: string
}

/**
 * Returns a note for each task that follows the end of an outage, in the order in which to do them.
 * A note's remedy is the step that does its task.
 * @param except the values of the failback's `--except`
 */
export function findFollowUps(
  plan: PlannedChange,
  rejoin: FailbackRejoin,
  except: readonly string[] = [],
): Finding[] {
  return [adminRotation(plan, rejoin), lastKeySync(plan, rejoin, except)]
    .filter((followUp) => followUp !== null)
    .map(({ advice, code, note }) => ({
      code,
      severity: 'note',
      region: null,
      message: new Message(note),
      remedy: toStep(advice, plan.family),
    }))
}

/**
 * Returns `rotate admin` if a cold cluster was started, since that has the admins' passwords of its
 * backup. The failback must have reached its HSMs, because this host may have no route to them.
 * A Region that was given up is a reason too: it keeps the admins' passwords, and the new source may
 * be a started cluster.
 */
function adminRotation(
  { family, regions }: PlannedChange,
  { givenUp }: FailbackRejoin,
): FollowUp | null {
  if (family.adminContext === null) return null
  const started = regions.filter(
    (listed) => wasContacted(listed) && listed.clusters.some(({ role }) => role === 'cold'),
  )
  const action = { type: 'rotate admin' } as const
  if (started.length > 0) {
    const note = `Run "rotate admin" before deleting HSMs in ${formatList(regionNames(started))}`
    return { advice: { action, reason: 'admins-from-backup' }, code: 'BEHIND', note }
  }
  if (givenUp.length === 0) return null
  const note = `Run "rotate admin", since ${formatList(givenUp)} may have the admins' passwords`
  return { advice: { action, reason: 'admins-differ' }, code: 'BEHIND', note }
}

/**
 * Returns a `keys sync` for the keys that applications make until the traffic has moved back. It
 * must not bring back a key that the failback has left out, so there is none after `--no-keys`.
 */
function lastKeySync(
  { regions, request }: PlannedChange,
  { syncs, returning }: FailbackRejoin,
  except: readonly string[],
): FollowUp | null {
  const sync = syncs.at(-1)
  const running = regionNames(regions.filter(({ clusters }) => clusters.length > 0))
  const from = running.filter((name) => !returning.includes(name))
  if (sync === undefined || from.length === 0 || from.length === running.length) return null
  // With several families, a value may name another family's key, which `keys sync` would refuse.
  const ownExcept = except.filter((value) => sync.keys.some((key) => isExcepted(key, [value])))
  return {
    advice: {
      action: { type: 'keys sync', from, except: ownExcept, skip: request.skip.flagValues },
      reason: 'keys-made-meanwhile',
      preconditions: ['traffic-back'],
    },
    code: 'NOT_CHECKED',
    note: `Finish with a "keys sync" from ${formatList(from)}`,
  }
}
