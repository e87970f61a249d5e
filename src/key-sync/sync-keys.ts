// The `keys sync` command: finds the keys that a family's clusters lack, asks once, and copies
// them.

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
import type { RegionName } from '../core/ids.js'
import { rerunStep } from '../core/io/io.js'
import { formatCluster, isCold } from '../core/model/cluster.js'
import type { Skip } from '../core/model/skip.js'
import type { RequiredChange, Step } from '../core/steps/step.js'
import { joinSteps } from '../core/steps/step.js'
import { formatList, pluralize } from '../core/text/format.js'
import { sanitizeUntrusted } from '../core/text/printable.js'
import type { Families } from '../family/context/families.js'
import type { FamilyContext } from '../family/context/family.js'
import {
  countKeys,
  type KeyGap,
  type MissingKey,
  type UnsharedKey,
} from '../family/keys/compare-keys.js'
import {
  CHECK_KEY_USERS_REMEDY,
  gapGroupId,
  keysDetail,
  reportKeyGaps,
} from '../family/keys/key-findings.js'
import { userNamesOf } from '../family/keys/keys.js'
import { readFamily } from '../family/regions/read-family.js'
import { type RegionsByName, readableRegions } from '../family/regions/region.js'
import type { CommandResult, Outcome } from '../family/results/command-result.js'
import { FailedResult, toCommandResult, unchangedResult } from '../family/results/command-result.js'
import { Findings, needingManualFix, withNextStep } from '../family/results/findings.js'
import { includedRegions } from '../family/settings/skip.js'
import { nextStep } from '../next-step/next-step.js'
import { widenFailovers } from '../next-step/widen-failovers.js'
import { type KeySyncContext, withKeySyncContext } from './clusters.js'
import {
  compareInScope,
  gapIdOf,
  type KeyComparison,
  type KeySyncScope,
  knownExceptValues,
  narrowToConfirmed,
  requireExceptedExist,
  unknownExceptValues,
} from './compare.js'
import { KeyCopier, type KeyOutcome } from './copy-keys.js'

/** What `keys sync` was asked to do. Each family ignores the Regions that it doesn't have. */
export interface KeySyncRequest extends KeySyncScope {
  /** The Regions to copy from. If it's empty, that is the first Region that isn't lost. */
  readonly from: readonly RegionName[]
  /** The Regions to copy to. If it's empty, that is every Region that isn't skipped. */
  readonly to: readonly RegionName[]
  readonly dryRun: boolean
  /**
   * Shows the plans of all families, and returns whether to copy. It isn't called if there is
   * nothing to copy, and its answer is ignored in a dry run.
   * @param warnings what to show just above the question
   */
  confirm(plans: readonly KeySyncResult[], warnings: readonly string[]): Promise<boolean>
}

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

/** The family of a sync, with a way to open its clusters. */
interface FamilyToSync {
  readonly family: FamilyContext
  readonly skip: Skip
  /** The skipped or lost Regions and HSMs that would otherwise have got keys. */
  readonly skipped: readonly string[]
  /** Runs `work` while the clusters are open. */
  withContext<T>(work: (context: KeySyncContext) => Promise<T>): Promise<T>
}

/** A family's keys to copy and to share. */
export interface KeySyncPlan extends FamilyToSync, KeyComparison {
  readonly simulated: boolean
  readonly allRegions: RegionsByName
}

/**
 * Copies the keys that the families' users own to the running clusters that lack them. With
 * `alternate`, it also shares the inactive user's keys with the applications' user. It needs no
 * admin, and deletes nothing.
 * @throws {LockstepError} `USAGE` if no family has a Region of `from` or `to`, or if it's skipped,
 *   and `INTERRUPTED` before any copy
 */
export async function syncKeys(
  families: Families,
  request: KeySyncRequest,
): Promise<(KeySyncResult | FailedResult)[]> {
  families.requireIncluded([...request.from, ...request.to])
  const planResults = await families.readEach((family, skip) =>
    planForRequest(family, skip, request),
  )
  const { io } = families.opened[0] as FamilyContext
  throwIfInterrupted(io.signal)
  const plans = withoutErrors(planResults.map(({ result }) => result))
  if (plans.length === planResults.length && plans.every(({ from }) => from.length === 0))
    throw nothingToCompareError(plans)

  const plansWithWork = plans.filter(hasWork)
  const exceptWarnings = checkExcept(plans, request)
  if (plansWithWork.length === 0)
    for (const message of exceptWarnings) io.report({ type: 'warning', message })
  const summaries = plansWithWork.map((plan) => summarizeKeySync(plan, 'planned'))
  const isConfirmed =
    plansWithWork.length > 0 &&
    (await request.confirm(summaries, exceptWarnings)) &&
    !request.dryRun
  const unconfirmedOutcome = request.dryRun ? 'planned' : 'declined'
  const results = new Map(
    plans.map((plan) => [
      plan,
      hasWork(plan) ? summarizeKeySync(plan, unconfirmedOutcome) : conclude(plan, plan.gaps),
    ]),
  )
  if (isConfirmed)
    await families.changeEach(async (family) => {
      const plan = plansWithWork.find((candidate) => candidate.family === family)
      if (plan) results.set(plan, await applyKeySync(plan))
    })
  const familyResults = planResults
    .map(toCommandResult)
    .map((plan) => (plan instanceof FailedResult ? plan : (results.get(plan) as KeySyncResult)))
  return widenFailovers(families.opened, familyResults)
}

/** Tells whether a listing has confirmed a copy or a share. */
export function isKeySynced({ result }: Pick<SyncedKey, 'result'>): boolean {
  return result === 'copied' || result === 'shared'
}

/**
 * Asks for confirmation of one family's plan, and applies it. It doesn't ask if there is no work.
 */
export async function confirmAndSync(
  plan: KeySyncPlan,
  confirm: (plan: KeySyncResult) => Promise<boolean>,
): Promise<KeySyncResult> {
  if (!hasWork(plan)) return conclude(plan, plan.gaps)
  return (await confirm(summarizeKeySync(plan, 'planned')))
    ? applyKeySync(plan)
    : summarizeKeySync(plan, 'declined')
}

/**
 * Returns a warning for each value of `--except` that names no key, if any key is missing. The
 * direction doesn't matter, since the next step may be a sync the other way.
 * @throws {LockstepError} `USAGE` with `--yes`, since only a person can tell a typo from a key that
 *   has been deleted by now
 */
function checkExcept(plans: readonly KeySyncPlan[], { except, yes }: KeySyncRequest): string[] {
  if (plans.every(({ gaps }) => gaps.length === 0)) return []
  if (yes) requireExceptedExist(plans, except)
  return unknownExceptValues(plans, except).map(
    (value) =>
      `--except "${sanitizeUntrusted(value)}" names no key. Unless you have deleted that key everywhere, look for a typo.`,
  )
}

/** Returns the error for a sync in which no family could compare any keys, with the reason. */
function nothingToCompareError(plans: readonly KeySyncPlan[]): LockstepError {
  // Nothing was listed, so the only possible failure is a utility without commands for keys.
  if (plans.some(({ listingFailures }) => listingFailures.all.length > 0))
    return new LockstepError(
      'USAGE',
      "CMU can't compare or copy keys",
      'Install CloudHSM CLI, and set "utility: cloudhsm-cli" in lockstep.yaml.',
    )
  const headline = 'a sync needs two running clusters, one to copy from and one to copy to'
  const coldRegions = plans
    .flatMap(({ allRegions }) => readableRegions(allRegions))
    .flatMap(({ name, clusters }) => (clusters.every(isCold) ? name : []))
  if (coldRegions.length === 0)
    return new LockstepError(
      'USAGE',
      headline,
      'Check the Regions in lockstep.yaml, and any that you have named in --from, --to or --skip.',
    )
  return new LockstepError(
    'USAGE',
    new Message(
      headline,
      `There are no HSMs in ${formatList([...new Set(coldRegions)])}. A cold Region gets its keys from its backup when you start it.`,
    ),
    'To give it newer keys, follow "Keep a cold Region up to date" in docs/drills.md.',
  )
}

/** Resolves `--from` and `--to` for one family, and plans its sync. */
async function planForRequest(
  family: FamilyContext,
  requestedSkip: Skip,
  request: KeySyncRequest,
): Promise<KeySyncPlan> {
  const { settings } = family
  const { allRegions, skip } = await readFamily(family, requestedSkip)
  const lost = skip.lost.find((region) => [...request.from, ...request.to].includes(region))
  if (lost) {
    const message = `${settings.name} is failed over from ${lost}, so only a failback copies its keys`
    throw new LockstepError('USAGE', message, nextStep(family, allRegions, skip))
  }
  const included = includedRegions(settings, skip)
  const defaultSources = settings.regions
    .filter((region) => !skip.lost.includes(region))
    .slice(0, 1)
  const sources = request.from.length > 0 ? request.from : defaultSources
  if (sources.some((region) => skip.regions.includes(region)))
    throw new LockstepError('USAGE', "the source's Region is skipped, so name another in --from")
  const from = included.filter((region) => sources.includes(region))
  const to = included.filter((region) => request.to.length === 0 || request.to.includes(region))
  const names = from.length > 0 && to.length > 0 ? [...new Set([...from, ...to])] : []
  if (request.to.length === 0 && from.length > 0) throwIfSkippable(family, allRegions, from, to)
  const skipped = [...(request.to.length === 0 ? skip.regions : []), ...skip.hsms]
  return planKeySync(
    { family, skip, skipped, withContext: (work) => withKeySyncContext(family, names, skip, work) },
    { ...request, from, to },
  )
}

/**
 * Throws the error of a destination that doesn't answer, with a step that skips it. It does nothing
 * if that step couldn't work, because a source doesn't answer either, or only one running cluster
 * would be left. The sync then fails with the plain error.
 */
function throwIfSkippable(
  { io }: FamilyContext,
  allRegions: RegionsByName,
  from: readonly RegionName[],
  to: readonly RegionName[],
): void {
  const unreachable = to.filter((name) => hasCode(allRegions.get(name), 'AWS_UNREACHABLE'))
  const error = unreachable[0] && allRegions.get(unreachable[0])
  if (!(error instanceof LockstepError) || from.some((name) => unreachable.includes(name))) return
  const running = readableRegions(allRegions)
    .filter(({ name }) => to.includes(name))
    .flatMap(({ clusters }) => clusters.filter((cluster) => !isCold(cluster)))
  if (running.length < 2) return
  const purpose = `If you can't wait for ${formatList(unreachable)}, sync only the other Regions`
  throw error.appendRemedy(rerunStep(io, purpose, { skip: unreachable }))
}

/** Lists the keys of one family, and finds those to copy or to share. */
export function planKeySync(toSync: FamilyToSync, scope: KeySyncScope): Promise<KeySyncPlan> {
  return toSync.withContext(async (context) => {
    const comparison = await compareInScope(toSync.family, context, scope)
    const [first] = context.clusters
    const simulated = first !== undefined && (await toSync.family.aws.isSimulated(first))
    return { ...toSync, ...comparison, simulated, allRegions: context.allRegions }
  })
}

function hasWork(plan: KeySyncPlan): boolean {
  return copyableKeys(plan).length > 0 || plan.unshared.length > 0
}

function copyableKeys({ missing }: KeySyncPlan): MissingKey[] {
  return missing.filter(({ blocker }) => blocker === null)
}

/**
 * Copies and shares the keys of a confirmed plan. It compares again first, since passwords and keys
 * may have changed while a person read the plan.
 */
async function applyKeySync(confirmed: KeySyncPlan): Promise<KeySyncResult> {
  const { family } = confirmed
  const result = await catchExpected(
    confirmed.withContext(async (context) => {
      const latest = await compareInScope(family, context, confirmed)
      const plan = {
        ...confirmed,
        ...narrowToConfirmed(confirmed, latest),
        allRegions: context.allRegions,
      }
      const copier = new KeyCopier(family, context)
      await copier.copyAll(copyableKeys(plan))
      await copier.shareAll(plan.unshared)
      // A copy can close or open other gaps, so only a new comparison shows what is left.
      if (copier.errors.length === 0) {
        const after = await catchExpected(compareInScope(family, context, confirmed))
        if (after instanceof LockstepError) copier.errors.push(after)
        else
          return conclude(
            { ...plan, listingFailures: after.listingFailures, listings: after.listings },
            after.gaps,
            copier,
          )
      }
      const heldBack = plan.missing.filter(({ blocker }) => blocker !== null)
      return conclude(plan, heldBack, copier)
    }),
  )
  if (!(result instanceof LockstepError)) return result
  return { ...summarizeKeySync(confirmed, 'failed'), error: result, next: result.remedy }
}

/**
 * Returns the result of a sync that has nothing more to try.
 * @param gaps the gaps that remain
 */
function conclude(plan: KeySyncPlan, gaps: readonly KeyGap[], copier?: KeyCopier): KeySyncResult {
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
