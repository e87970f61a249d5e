// The keys that a failback would copy, for its dry run.

import { catchExpected, hasCode, LockstepError, Message } from '../../core/errors/errors.js'
import type { Finding } from '../../family/results/findings.js'
import { withKeySyncContext } from '../../key-sync/clusters.js'
import { requireExceptedExist } from '../../key-sync/compare.js'
import { planKeySync } from '../../key-sync/sync-plan.js'
import { type KeySyncResult, summarizeKeySync } from '../../key-sync/sync-result.js'
import { regionNames } from '../../rotation/plan/stages.js'
import type { PlannedChange } from '../../rotation/run-change.js'
import type { FailbackKeyOptions } from './rejoin.js'

/** The keys that clusters lack, and notes on what couldn't be compared. */
type KeyPreview = Pick<KeySyncResult, 'keys' | 'findings'>

/**
 * Lists the keys that a failback would copy, or says why it can't. A dry run has no lease and sets
 * no password, so this logs in as `keys sync` does. It writes nothing, except that a refused login
 * is recorded, so that repeated dry runs can't lock a user.
 * @throws {LockstepError} `INTERRUPTED`, or `USAGE` if a value of `--except` names no key
 */
export async function previewKeys(
  { family, regions, request: { skip }, summary }: PlannedChange,
  { keys: wantsKeys = true, yes, except, restore, all }: FailbackKeyOptions,
): Promise<KeyPreview> {
  if (!wantsKeys) return withoutList('With --no-keys, the failback compares and copies no keys')
  if (!summary.copiesKeys)
    return withoutList('CMU has no commands for keys, so compare and copy them yourself')

  const names = regionNames(regions.filter(({ clusters }) => clusters.length > 0))
  const plan = await catchExpected(
    planKeySync(
      {
        family,
        skip,
        skipped: skip.flagValues,
        withContext: (work) => withKeySyncContext(family, names, skip, work),
      },
      { from: names, to: names, yes, except, restore, dryRun: true },
    ),
  )
  if (plan instanceof LockstepError) {
    if (hasCode(plan, 'INTERRUPTED')) throw plan
    return withoutList(
      plan.text
        .withPrefix("This dry run can't list the keys: ")
        .withDetails('To see them before any is copied, fail back without --yes.'),
    )
  }
  if (plan.from.length === 0)
    return withoutList('Comparing keys needs two running clusters, so none were compared')
  if (!all && plan.missing.length > 0) requireExceptedExist([plan], except)
  const { keys, findings } = summarizeKeySync(plan, 'planned')
  return { keys, findings: findings.map(({ message }) => notChecked(message)) }
}

function withoutList(reason: string | Message): KeyPreview {
  return { keys: [], findings: [notChecked(Message.from(reason))] }
}

function notChecked(message: Message): Finding {
  return { code: 'NOT_CHECKED', severity: 'note', region: null, message, remedy: null }
}
