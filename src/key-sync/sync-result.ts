// Builds the result of one family's sync: each key's outcome, the findings and the next step.

import { groupBy } from '../core/collections.js'
import { hasCode, Message, Quotation } from '../core/errors/errors.js'
import type { RegionName } from '../core/ids.js'
import { rerunStep } from '../core/io/io.js'
import { formatCluster } from '../core/model/cluster.js'
import type { RequiredChange, Step } from '../core/steps/step.js'
import { joinSteps } from '../core/steps/step.js'
import { formatList, pluralize } from '../core/text/format.js'
import {
  countKeys,
  type KeyGap,
  type KeyHistory,
  type MissingKey,
  type UnsharedKey,
} from '../family/keys/compare-keys.js'
import { reportDeletedKeys } from '../family/keys/deleted-keys.js'
import {
  CHECK_KEY_USERS_REMEDY,
  gapGroupId,
  keysDetail,
  reportKeyGaps,
} from '../family/keys/key-findings.js'
import { userNamesOf } from '../family/keys/keys.js'
import type { CommandResult, Outcome } from '../family/results/command-result.js'
import { unchangedResult } from '../family/results/command-result.js'
import { Findings, needingManualFix, withNextStep } from '../family/results/findings.js'
import { nextStep } from '../next-step/next-step.js'
import { gapIdOf, knownExceptValues } from './compare.js'
import type { KeyCopier, KeyOutcome } from './copy-keys.js'
import { copyableKeys, type KeySyncPlan } from './sync-plan.js'

/**
 * A family's plan or result. It's `done` if `check` would find no gap between these Regions now.
 * The findings say what couldn't be compared, copied or shared, and which gaps are left.
 */
export interface KeySyncResult extends CommandResult {
  readonly simulated: boolean
  /**
   * The Regions whose keys were compared. Both are empty if the family has none to copy from or to.
   */
  readonly from: readonly RegionName[]
  readonly to: readonly RegionName[]
  /** Every key that was missing, once for each cluster that lacked it, and then those to share. */
  readonly keys: readonly SyncedKey[]
  /** How many keys each Region had at the last listing. */
  readonly counts: Readonly<Record<string, number | null>>
}

/**
 * A key that a cluster lacked, or that had to be shared there. Clusters are written as
 * `REGION/CLUSTER`.
 */
export interface SyncedKey {
  readonly label: string
  readonly keyClass: string
  readonly reference: string
  readonly owner: string | null
  /** The other users who can use it on `from`. A copy keeps them. */
  readonly sharedUsers: readonly string[]
  /** Whether a copy would leave `to` with several keys of this class and label. */
  readonly repeatsLabel: boolean
  /** What earlier listings say of a key to copy. Null for a share. */
  readonly history: KeyHistory | null
  readonly from: string
  readonly to: string
  /** The Region of `to`. */
  readonly region: RegionName
  /**
   * The user to share the key with, or null for a copy. For a share, `from` is the same as `to`.
   */
  readonly shareWith: string | null
  /** The outcome for this key. It's `planned` as long as no command was sent for it. */
  readonly result: KeyOutcome['result'] | 'planned' | 'held-back'
  /** Why lockstep has held it back, or the utility's message about a failure. */
  readonly reason: string | null
}

const UNSENT = { result: 'planned', failureText: null } as const

/** Tells whether a listing has confirmed a copy or a share. */
export function isKeySynced({ result }: Pick<SyncedKey, 'result'>): boolean {
  return result === 'copied' || result === 'shared'
}

/**
 * Returns the result of a sync that has nothing more to try.
 * @param gaps the gaps that remain
 */
export function concludeKeySync(
  plan: KeySyncPlan,
  gaps: readonly KeyGap[],
  copier?: KeyCopier,
): KeySyncResult {
  const errors = copier?.errors ?? []
  const error = errors.find(({ code }) => code === 'IN_USE') ?? errors[0] ?? null
  const summary = summarizeKeySync(plan, 'done', copier?.outcomes)
  const gapFindings = new Findings(null)
  const unfinishedIds = reportUnfinished(
    gapFindings,
    [...copyableKeys(plan), ...plan.unshared],
    copier?.outcomes,
  )
  reportKeyGaps(
    gapFindings,
    gaps.filter((gap) => !('key' in gap && unfinishedIds.has(gapIdOf(gap)))),
  )
  reportDeletedKeys({ ...plan, gaps }, () => gapFindings)
  // The notes are left to `check`.
  const findings = [...gapFindings.all, ...summary.findings].filter(
    ({ severity }) => severity !== 'note',
  )
  const result = { ...summary, findings, error }
  const next = stepAfterSync(plan, result, [
    ...gapFindings.requiredChanges,
    ...plan.listingFailures.requiredChanges,
  ])
  return { ...result, outcome: outcomeOf(result), findings: withNextStep(findings, next), next }
}

/**
 * Adds findings for the keys whose copy or share no listing has confirmed, and returns the
 * `gapIdOf` of each.
 */
function reportUnfinished(
  findings: Findings,
  work: readonly (MissingKey | UnsharedKey)[],
  outcomes?: KeyCopier['outcomes'],
): Set<string> {
  const unfinished = work
    .map((gap) => ({ gap, ...(outcomes?.get(gap) ?? UNSENT) }))
    .filter((entry) => !isKeySynced(entry))
  for (const group of groupBy(
    unfinished,
    (entry) => `${gapGroupId(entry.gap)} ${entry.result} ${entry.failureText}`,
  ).values()) {
    const [{ gap, result, failureText }] = group
    const keys = group.map((entry) => entry.gap.key)
    const action =
      gap.kind === 'missing'
        ? `copy ${pluralize(keys.length, 'key')} from ${formatCluster(gap.from)} to ${formatCluster(gap.to)}`
        : `share ${pluralize(keys.length, 'key')} with ${gap.user.name} on ${formatCluster(gap.to)}`
    const headline =
      result === 'failed'
        ? `couldn't ${action}`
        : `stopped before it could ${action} and verify the result`
    const message = new Message(
      headline,
      keysDetail(keys),
      failureText !== null && new Quotation(failureText),
    )
    const { region } = gap.kind === 'missing' ? gap.from : gap.to
    findings.add('error', 'KEYS_MISSING', message, { needs: 'keys', from: region })
  }
  return new Set(unfinished.map(({ gap }) => gapIdOf(gap)))
}

function outcomeOf(result: KeySyncResult): Outcome {
  const { error, findings } = result
  if (error !== null && (error.code === 'IN_USE' || !result.changed)) return 'failed'
  if (error?.code === 'INTERRUPTED') return 'paused'
  return error === null && findings.length === 0 ? 'done' : 'partial'
}

function stepAfterSync(
  plan: KeySyncPlan,
  { error, keys, findings }: KeySyncResult,
  requiredChanges: RequiredChange[],
): Step | null {
  const { family, allRegions, skip } = plan
  // The family's own next step says how lockstep gets a password, unless it's the inactive user's.
  const familyStep = hasCode(error, 'LOGIN_REFUSED') ? nextStep(family, allRegions, skip) : null
  if (familyStep) return familyStep
  if (error?.code === 'IN_USE') return error.remedy
  const lead = error?.code === 'INTERRUPTED' ? 'To' : 'When you have fixed that,'
  const retryStep = rerunStep(family.io, `${lead} copy the remaining keys`)
  if (error !== null) return joinSteps(error.remedy, retryStep)
  if (keys.some(({ result }) => result === 'failed'))
    return joinSteps({ instruction: CHECK_KEY_USERS_REMEDY }, retryStep)
  const workingRegions = plan.listingFailures.all.length > 0 ? [] : [...plan.from, ...plan.to]
  const observations = new Map(
    workingRegions.map((region) => [region, { probe: 'accepted' } as const]),
  )
  // A user whose keys couldn't be listed may be the reason for the other findings.
  const remedy = needingManualFix([...plan.listingFailures.all, ...findings])[0]?.remedy ?? null
  return nextStep(family, allRegions, skip, {
    observations,
    requiredChanges,
    otherRemedy: remedy,
    omitsRotation: true,
    except: knownExceptValues(plan),
    restore: plan.restore,
  })
}

/**
 * Turns a plan, and the outcomes of its keys so far, into a result without an error or a next step.
 */
export function summarizeKeySync(
  {
    family,
    simulated,
    from,
    to,
    missing,
    unshared,
    listingFailures,
    skipped,
    listings,
  }: KeySyncPlan,
  outcome: Outcome,
  outcomes?: KeyCopier['outcomes'],
): KeySyncResult {
  const keys = [...missing, ...unshared].map((gap): SyncedKey => {
    const { label, keyClass, reference, owner } = gap.key
    const isCopy = gap.kind === 'missing'
    const blocker = isCopy ? gap.blocker : null
    const { result, failureText } = outcomes?.get(gap) ?? UNSENT
    return {
      label,
      keyClass,
      reference,
      owner,
      sharedUsers: userNamesOf(gap.key).filter((name) => name !== owner),
      repeatsLabel: isCopy && gap.repeatsLabel,
      history: isCopy ? gap.history : null,
      from: formatCluster(isCopy ? gap.from : gap.to),
      to: formatCluster(gap.to),
      region: gap.to.region,
      shareWith: isCopy ? null : gap.user.name,
      result: blocker ? 'held-back' : result,
      reason: blocker ?? failureText,
    }
  })
  const { name } = family.settings
  const skipFindings = new Findings(null)
  if (skipped.length > 0 && from.length > 0) {
    const message = `${formatList(skipped)} may still lack keys, since lockstep leaves out what is skipped or lost`
    skipFindings.add(
      'unknown',
      'NOT_CHECKED',
      message,
      'Sync again when you can include every Region and HSM.',
    )
  }
  const findings = [...listingFailures.all, ...skipFindings.all]
  const changed = keys.some(({ result }) => result !== 'planned' && result !== 'held-back')
  const counts = Object.fromEntries(
    [...from, ...to].map((region) => [region, countKeys(family.settings, listings, region)]),
  )
  return { ...unchangedResult(name, outcome), changed, simulated, from, to, keys, counts, findings }
}
