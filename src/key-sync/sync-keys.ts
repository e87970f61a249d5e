// The `keys sync` command: finds the keys that a family's clusters lack, asks once, and copies them.

import { groupBy } from '../core/collections.js'
import {
  catchExpected,
  hasCode,
  LockstepError,
  Message,
  Quotation,
  throwIfInterrupted,
  withoutErrors,
} from '../core/errors/errors.js'
import type { RequiredChange, Step } from '../core/errors/step.js'
import { joinSteps } from '../core/errors/step.js'
import type { RegionName } from '../core/ids.js'
import { rerunStep } from '../core/io/io.js'
import { formatCluster } from '../core/model/cluster.js'
import type { Skip } from '../core/model/skip.js'
import { formatList, pluralize } from '../core/text/format.js'
import type { Families } from '../family/context/families.js'
import type { FamilyContext } from '../family/context/family.js'
import {
  countKeys,
  type KeyGap,
  type MissingKey,
  type UnsharedKey,
} from '../family/keys/compare-keys.js'
import { CHECK_KEY_USERS, groupOf, keysDetail, reportGaps } from '../family/keys/key-findings.js'
import { userNamesOf } from '../family/keys/keys.js'
import { nextStep } from '../family/next-step/next-step.js'
import { readFamily } from '../family/regions/read-family.js'
import type { RegionsByName } from '../family/regions/region.js'
import type { CommandResult, Outcome } from '../family/results/command-result.js'
import { FailedResult, toCommandResult, unchangedResult } from '../family/results/command-result.js'
import { Findings, uncuredByChange, withNextStep } from '../family/results/findings.js'
import { includedRegions } from '../family/settings/skip.js'
import { type KeySyncContext, withKeySyncContext } from './clusters.js'
import {
  compareInScope,
  gapIdOf,
  type KeyComparison,
  type KeySyncScope,
  narrowToConfirmed,
  requireExceptedExist,
} from './compare.js'
import { KeyCopier, type KeyOutcome } from './copy-keys.js'

/** What `keys sync` was asked to do. Each family takes those of the Regions that it has. */
export interface KeySyncRequest extends KeySyncScope {
  /** The Regions to copy from. If it's empty, that is the first Region that isn't lost. */
  readonly from: readonly RegionName[]
  /** The Regions to copy to. If it's empty, they are all that aren't skipped. */
  readonly to: readonly RegionName[]
  readonly dryRun: boolean
  /**
   * Shows the plans of all families, and returns whether to copy. It isn't called if there is
   * nothing to copy, and its answer is ignored in a dry run.
   */
  confirm(plans: readonly KeySyncResult[]): Promise<boolean>
}

/**
 * A family's plan or result. It's `done` if `check` would find no gap between these Regions now. The
 * findings say what couldn't be compared, copied or shared, and which gaps are left.
 */
export interface KeySyncResult extends CommandResult {
  readonly simulated: boolean
  /** The Regions whose keys were compared. Both are empty if the family has none to copy from or to. */
  readonly from: readonly RegionName[]
  readonly to: readonly RegionName[]
  /** Every key that was missing, once for each cluster that lacked it, and then those to share. */
  readonly keys: readonly SyncedKey[]
  /** How many keys each Region had at the last listing. */
  readonly counts: Readonly<Record<string, number | null>>
}

/** A key that a cluster lacked, or that had to be shared there. Clusters are written as `REGION/CLUSTER`. */
export interface SyncedKey {
  readonly label: string
  readonly keyClass: string
  readonly reference: string
  readonly owner: string | null
  /** The other users who can use it on `from`. A copy keeps them. */
  readonly sharedUsers: readonly string[]
  /** Whether a copy would leave `to` with several keys of this class and label. */
  readonly repeatsLabel: boolean
  readonly from: string
  readonly to: string
  /** The Region of `to`. */
  readonly region: RegionName
  /** Null for a copy. Otherwise the user to share it with, and `from` is the same as `to`. */
  readonly shareWith: string | null
  /** It's `planned` as long as no command was sent for it. */
  readonly result: KeyOutcome['result'] | 'planned' | 'held-back'
  /** Why lockstep has held it back, or the utility's words about a failure. */
  readonly reason: string | null
}

const UNSENT = { result: 'planned', words: null } as const

/** The family of a sync, and how to get at its clusters. */
interface SyncScope {
  readonly family: FamilyContext
  readonly skip: Skip
  /** The skipped or lost Regions and HSMs that would otherwise have got keys. */
  readonly skipped: readonly string[]
  /** Runs `work` while the clusters are open. */
  withOpen<T>(work: (open: KeySyncContext) => Promise<T>): Promise<T>
}

/** A family's keys to copy and to share. */
export interface KeySyncPlan extends SyncScope, KeyComparison {
  readonly simulated: boolean
  readonly allRegions: RegionsByName
}

/**
 * Copies the keys that the families' users own to the running clusters that lack them. With
 * `alternate`, it also shares the inactive user's keys with the applications' user. It needs no admin, and
 * deletes nothing.
 * @throws {LockstepError} `USAGE` if no family has a Region of `from` or `to`, or if it's skipped, and
 *   `INTERRUPTED` before any copy
 */
export async function syncKeys(
  families: Families,
  request: KeySyncRequest,
): Promise<(KeySyncResult | FailedResult)[]> {
  families.requireIncluded([...request.from, ...request.to])
  const planned = await families.readEach((family, skip) => planForRequest(family, skip, request))
  throwIfInterrupted((families.opened[0] as FamilyContext).io.signal)
  const plans = withoutErrors(planned.map(({ result }) => result))
  if (plans.length === planned.length && plans.every(({ from }) => from.length === 0))
    throw new LockstepError(
      'USAGE',
      'found no two running clusters that CloudHSM CLI could copy between',
      'In --from and --to, name Regions that have HSMs, and are not lost. If lockstep uses CMU, install CloudHSM CLI, and set "utility: cloudhsm-cli" in lockstep.yaml.',
    )

  const toCopy = plans.filter(hasWork)
  if (toCopy.length > 0) requireExceptedExist(plans, request.except)
  const summaries = toCopy.map((plan) => summarize(plan, 'planned'))
  const isConfirmed = toCopy.length > 0 && (await request.confirm(summaries)) && !request.dryRun
  const unconfirmed = request.dryRun ? 'planned' : 'declined'
  const results = new Map(
    plans.map((plan) => [
      plan,
      hasWork(plan) ? summarize(plan, unconfirmed) : conclude(plan, plan.gaps),
    ]),
  )
  if (isConfirmed)
    await families.changeEach(async (family) => {
      const plan = toCopy.find((one) => one.family === family)
      if (plan) results.set(plan, await runStages(plan))
    })
  return planned
    .map(toCommandResult)
    .map((plan) => (plan instanceof FailedResult ? plan : (results.get(plan) as KeySyncResult)))
}

/** Tells whether a listing has confirmed a copy or a share. */
export function isKeySynced({ result }: Pick<SyncedKey, 'result'>): boolean {
  return result === 'copied' || result === 'shared'
}

/** Asks about one family's plan, and carries it out. */
export async function confirmAndSync(
  plan: KeySyncPlan,
  confirm: (plan: KeySyncResult) => Promise<boolean>,
): Promise<KeySyncResult> {
  if (!hasWork(plan)) return conclude(plan, plan.gaps)
  return (await confirm(summarize(plan, 'planned'))) ? runStages(plan) : summarize(plan, 'declined')
}

async function planForRequest(
  family: FamilyContext,
  given: Skip,
  request: KeySyncRequest,
): Promise<KeySyncPlan> {
  const { settings } = family
  const { allRegions, skip } = await readFamily(family, given)
  const lost = skip.lost.find((region) => [...request.from, ...request.to].includes(region))
  if (lost) {
    const message = `${settings.name} is failed over from ${lost}, so only a failback copies its keys`
    throw new LockstepError('USAGE', message, nextStep(family, allRegions, skip))
  }
  const included = includedRegions(settings, skip)
  const first = settings.regions.filter((region) => !skip.lost.includes(region)).slice(0, 1)
  const named = request.from.length > 0 ? request.from : first
  if (named.some((region) => skip.regions.includes(region)))
    throw new LockstepError('USAGE', "the source's Region is skipped, so name another in --from")
  const from = included.filter((region) => named.includes(region))
  const to = included.filter((region) => request.to.length === 0 || request.to.includes(region))
  const names = from.length > 0 && to.length > 0 ? [...new Set([...from, ...to])] : []
  const skipped = [...(request.to.length === 0 ? skip.regions : []), ...skip.hsms]
  return planKeySync(
    { family, skip, skipped, withOpen: (work) => withKeySyncContext(family, names, skip, work) },
    { ...request, from, to },
  )
}

/** Lists the keys of one family, and finds those to copy or to share. */
export function planKeySync(scope: SyncScope, route: KeySyncScope): Promise<KeySyncPlan> {
  return scope.withOpen(async (open) => {
    const comparison = await compareInScope(scope.family, open, route)
    const [first] = open.clusters
    const simulated = first !== undefined && (await scope.family.aws.isSimulated(first))
    return { ...scope, ...comparison, simulated, allRegions: open.allRegions }
  })
}

function hasWork(plan: KeySyncPlan): boolean {
  return copyable(plan).length > 0 || plan.unshared.length > 0
}

function copyable({ missing }: KeySyncPlan): MissingKey[] {
  return missing.filter(({ blocker }) => blocker === null)
}

/** Compares again first, since passwords and keys may have changed while a person read the plan. */
async function runStages(confirmed: KeySyncPlan): Promise<KeySyncResult> {
  const { family } = confirmed
  const result = await catchExpected(
    confirmed.withOpen(async (open) => {
      const latest = await compareInScope(family, open, confirmed)
      const plan = {
        ...confirmed,
        ...narrowToConfirmed(confirmed, latest),
        allRegions: open.allRegions,
      }
      const copier = new KeyCopier(family, open)
      await copier.copyAll(copyable(plan))
      await copier.shareAll(plan.unshared)
      // A copy can close or open other gaps, so only a new comparison shows what is left.
      if (copier.errors.length === 0) {
        const after = await catchExpected(compareInScope(family, open, confirmed))
        if (after instanceof LockstepError) copier.errors.push(after)
        else
          return conclude(
            { ...plan, unlisted: after.unlisted, listings: after.listings },
            after.gaps,
            copier,
          )
      }
      const heldBack = plan.missing.filter(({ blocker }) => blocker !== null)
      return conclude(plan, heldBack, copier)
    }),
  )
  if (!(result instanceof LockstepError)) return result
  return { ...summarize(confirmed, 'failed'), error: result, next: result.remedy }
}

/**
 * Returns the result of a sync that has nothing more to try.
 * @param gaps those that are left
 */
function conclude(plan: KeySyncPlan, gaps: readonly KeyGap[], copier?: KeyCopier): KeySyncResult {
  const errors = copier?.errors ?? []
  const error = errors.find(({ code }) => code === 'IN_USE') ?? errors[0] ?? null
  const summary = summarize(plan, 'done', copier?.outcomes)
  const left = new Findings(null)
  const unfinished = reportUnfinished(left, [...copyable(plan), ...plan.unshared], copier?.outcomes)
  reportGaps(
    left,
    gaps.filter((gap) => !('key' in gap && unfinished.has(gapIdOf(gap)))),
  )
  // The notes are left to `check`.
  const findings = [...left.all, ...summary.findings].filter(({ severity }) => severity !== 'note')
  const result = { ...summary, findings, error }
  const next = stepAfter(plan, result, [...left.needs, ...plan.unlisted.needs])
  return { ...result, outcome: outcomeOf(result), findings: withNextStep(findings, next), next }
}

/** Adds findings for the keys whose copy or share no listing has confirmed, and returns their subjects. */
function reportUnfinished(
  findings: Findings,
  work: readonly (MissingKey | UnsharedKey)[],
  outcomes?: KeyCopier['outcomes'],
): Set<string> {
  const open = work
    .map((gap) => ({ gap, ...(outcomes?.get(gap) ?? UNSENT) }))
    .filter((one) => !isKeySynced(one))
  for (const alike of groupBy(
    open,
    (one) => `${groupOf(one.gap)} ${one.result} ${one.words}`,
  ).values()) {
    const [{ gap, result, words }] = alike
    const keys = alike.map((one) => one.gap.key)
    const what =
      gap.kind === 'missing'
        ? `copy ${pluralize(keys.length, 'key')} from ${formatCluster(gap.from)} to ${formatCluster(gap.to)}`
        : `share ${pluralize(keys.length, 'key')} with ${gap.user.name} on ${formatCluster(gap.to)}`
    const headline =
      result === 'failed' ? `couldn't ${what}` : `didn't get to ${what}, or to confirm that`
    const message = new Message(headline, keysDetail(keys), words !== null && new Quotation(words))
    const { region } = gap.kind === 'missing' ? gap.from : gap.to
    findings.add('error', 'KEYS_MISSING', message, { needs: 'keys', from: region })
  }
  return new Set(open.map(({ gap }) => gapIdOf(gap)))
}

function outcomeOf(result: KeySyncResult): Outcome {
  const { error, findings } = result
  if (error !== null && (error.code === 'IN_USE' || !result.changed)) return 'failed'
  if (error?.code === 'INTERRUPTED') return 'paused'
  return error === null && findings.length === 0 ? 'done' : 'partial'
}

function stepAfter(
  plan: KeySyncPlan,
  { error, keys, findings }: KeySyncResult,
  needs: RequiredChange[],
): Step | null {
  const { family, allRegions, skip } = plan
  // The family's own next step says how lockstep gets a password, unless it's the inactive user's.
  const ofFamily = hasCode(error, 'LOGIN_REFUSED') ? nextStep(family, allRegions, skip) : null
  if (ofFamily) return ofFamily
  if (error?.code === 'IN_USE') return error.remedy
  const lead = error?.code === 'INTERRUPTED' ? 'To' : 'When you have fixed that,'
  const again = rerunStep(family.io, `${lead} copy the remaining keys`)
  if (error !== null) return joinSteps(error.remedy, again)
  if (keys.some(({ result }) => result === 'failed'))
    return joinSteps({ instruction: CHECK_KEY_USERS }, again)
  const working = plan.unlisted.all.length > 0 ? [] : [...plan.from, ...plan.to]
  const seen = new Map(working.map((region) => [region, { probe: 'accepted' } as const]))
  // A user whose keys couldn't be listed may be the reason for the other findings.
  const remedy = uncuredByChange([...plan.unlisted.all, ...findings])[0]?.remedy ?? null
  return nextStep(family, allRegions, skip, {
    seen,
    needs,
    otherRemedy: remedy,
    omitsRotation: true,
  })
}

function summarize(
  { family, simulated, from, to, missing, unshared, unlisted, skipped, listings }: KeySyncPlan,
  outcome: Outcome,
  outcomes?: KeyCopier['outcomes'],
): KeySyncResult {
  const keys = [...missing, ...unshared].map((one): SyncedKey => {
    const { label, keyClass, reference, owner } = one.key
    const isCopy = one.kind === 'missing'
    const blocker = isCopy ? one.blocker : null
    const { result, words } = outcomes?.get(one) ?? UNSENT
    return {
      label,
      keyClass,
      reference,
      owner,
      sharedUsers: userNamesOf(one.key).filter((name) => name !== owner),
      repeatsLabel: isCopy && one.repeatsLabel,
      from: formatCluster(isCopy ? one.from : one.to),
      to: formatCluster(one.to),
      region: one.to.region,
      shareWith: isCopy ? null : one.user.name,
      result: blocker ? 'held-back' : result,
      reason: blocker ?? words,
    }
  })
  const { name } = family.settings
  const unseen = new Findings(null)
  if (skipped.length > 0 && from.length > 0) {
    const message = `${formatList(skipped)} may still lack keys, since lockstep leaves out what is skipped or lost`
    unseen.add('unknown', 'NOT_CHECKED', message, 'Sync again when nothing is left out.')
  }
  const findings = [...unlisted.all, ...unseen.all]
  const changed = keys.some(({ result }) => result !== 'planned' && result !== 'held-back')
  const counts = Object.fromEntries(
    [...from, ...to].map((region) => [region, countKeys(family.settings, listings, region)]),
  )
  return { ...unchangedResult(name, outcome), changed, simulated, from, to, keys, counts, findings }
}
