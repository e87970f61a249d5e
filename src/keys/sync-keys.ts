// The `keys sync` command: finds the keys that a family's clusters lack, asks once, and copies them.

import { nextStep } from '../advice/next-step.js'
import type { Step } from '../advice/step.js'
import { joinSteps } from '../advice/step.js'
import { formatCluster } from '../clusters/cluster.js'
import {
  hasCode,
  LockstepError,
  orError,
  throwIfInterrupted,
  withoutErrors,
} from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import { rerunStep } from '../common/operator.js'
import type { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { Families } from '../family/families.js'
import type { OpenFamily } from '../family/family.js'
import { includedRegions } from '../family/skip.js'
import type { MissingKey } from '../regions/keys.js'
import type { RegionsByName } from '../regions/region.js'
import { type OpenClusters, withClusters } from './clusters.js'
import { type Comparison, compareKeys, narrowTo, type Route } from './compare.js'
import { KeyCopier, type KeyOutcome } from './copy-keys.js'

/** What `keys sync` was asked to do. Each family takes those of the Regions that it has. */
export interface KeySyncRequest {
  /** The Regions to copy from. If it's empty, that is the source's Region. */
  readonly from: readonly RegionName[]
  /** The Regions to copy to. If it's empty, they are all that aren't skipped. */
  readonly to: readonly RegionName[]
  readonly dryRun: boolean
  /**
   * Shows the plans of all families, and returns whether to copy. It isn't called if there is
   * nothing to copy, and its answer is ignored in a dry run.
   */
  confirm(plans: readonly KeySync[]): Promise<boolean>
}

/** A family's plan or result. It contains no password. */
export interface KeySync {
  readonly family: string
  /**
   * `done` if the clusters have every key now, and `partial` if some are still missing. It's `failed`
   * if `error` came before the first copy, or is another run's lease, and `paused` after a signal.
   */
  readonly outcome: 'done' | 'partial' | 'paused' | 'failed' | 'declined' | 'planned'
  readonly error: LockstepError | null
  readonly simulated: boolean
  /** The Regions whose keys were compared. Both are empty if the family has none to copy from or to. */
  readonly from: readonly RegionName[]
  readonly to: readonly RegionName[]
  /** Every key that was missing, once for each cluster that lacked it, and then those to share. */
  readonly keys: readonly SyncedKey[]
  /** A sentence for each user whose keys couldn't be listed, and one for what was skipped. */
  readonly notChecked: readonly string[]
  /** The one next step, or null if nothing is left to do. */
  readonly next: Step | null
}

/** A key that a cluster lacked, or that had to be shared there. Clusters are written as `REGION/CLUSTER`. */
export interface SyncedKey {
  readonly label: string
  readonly keyClass: string
  readonly reference: string
  readonly owner: string | null
  readonly from: string
  readonly to: string
  /** Null for a copy. Otherwise the user to share it with, and `from` is the same as `to`. */
  readonly shareWith: string | null
  /** It's `planned` as long as no command was sent for it. */
  readonly result: KeyOutcome['result'] | 'planned' | 'held-back'
  /** Why lockstep has held it back, or the utility's words about a failure. */
  readonly reason: string | null
}

/** A family's keys to copy and to share. */
interface Plan extends Comparison {
  readonly family: OpenFamily
  readonly skip: Skip
  /** The skipped Regions and HSMs that would otherwise have got keys. */
  readonly skipped: readonly string[]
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
export async function syncKeys(families: Families, request: KeySyncRequest): Promise<KeySync[]> {
  families.requireIncluded([...request.from, ...request.to])
  const planned = await families.readEach((family, skip) => planSync(family, skip, request))
  throwIfInterrupted((families.opened[0] as OpenFamily).operator.signal)
  const plans = withoutErrors(planned.map(({ result }) => result))
  if (plans.length === planned.length && plans.every(({ from }) => from.length === 0))
    throw new LockstepError(
      'USAGE',
      'found no two running clusters that CloudHSM CLI could copy between',
      'In --from and --to, name Regions that have HSMs. If lockstep uses CMU, install CloudHSM CLI, and set "utility: cloudhsm-cli" in lockstep.yaml.',
    )

  const toCopy = plans.filter(hasWork)
  const summaries = toCopy.map((plan) => summarize(plan, 'planned'))
  const isConfirmed = toCopy.length > 0 && (await request.confirm(summaries)) && !request.dryRun
  const unconfirmed = request.dryRun ? 'planned' : 'declined'
  const results = new Map(
    plans.map((plan) => [plan, hasWork(plan) ? summarize(plan, unconfirmed) : conclude(plan)]),
  )
  if (isConfirmed)
    await families.changeEach(async (family) => {
      const plan = toCopy.find((one) => one.family === family)
      if (plan) results.set(plan, await carryOut(plan))
    })
  return planned.map(({ family, result }) =>
    result instanceof LockstepError ? unplanned(family, result) : (results.get(result) as KeySync),
  )
}

/** Tells whether a sync may have changed a cluster. */
export function hasSentKeys({ keys }: KeySync): boolean {
  return keys.some(({ result }) => result !== 'planned' && result !== 'held-back')
}

/** Tells whether a listing has confirmed a copy or a share. */
export function hasArrived({ result }: SyncedKey): boolean {
  return result === 'copied' || result === 'shared'
}

async function planSync(family: OpenFamily, skip: Skip, request: KeySyncRequest): Promise<Plan> {
  const { settings } = family
  const included = includedRegions(settings, skip)
  const named = request.from.length > 0 ? request.from : [settings.members[0].region]
  if (named.some((region) => skip.regions.includes(region)))
    throw new LockstepError('USAGE', "the source's Region is skipped, so name another in --from")
  const from = included.filter((region) => named.includes(region))
  const to = included.filter((region) => request.to.length === 0 || request.to.includes(region))
  const skipped = request.to.length === 0 ? skip.names : skip.hsms
  return withComparison(
    family,
    { from, to },
    skip,
    async (comparison, { allRegions, clusters }) => {
      const simulated = clusters[0] !== undefined && (await family.aws.isSimulated(clusters[0]))
      return { ...comparison, family, skip, skipped, simulated, allRegions }
    },
  )
}

/** Compares the keys, and runs `work` while the clusters are open. */
function withComparison<T>(
  family: OpenFamily,
  route: Route,
  skip: Skip,
  work: (comparison: Comparison, open: OpenClusters) => Promise<T>,
): Promise<T> {
  const { from, to } = route
  const names = from.length > 0 && to.length > 0 ? [...new Set([...from, ...to])] : []
  return withClusters(family, names, skip, async (open) => {
    const comparison = await orError(compareKeys(family, open, route))
    if (!(comparison instanceof LockstepError)) return work(comparison, open)
    const isRefused = comparison.code === 'LOGIN_REFUSED'
    throw comparison.withRemedy(isRefused ? nextStep(family, open.allRegions, skip) : null)
  })
}

function hasWork(plan: Plan): boolean {
  return copyable(plan).length > 0 || plan.unshared.length > 0
}

function copyable({ missing }: Plan): MissingKey[] {
  return missing.filter(({ blocker }) => blocker === null)
}

/** Compares again first, since passwords and keys may have changed while a person read the plan. */
async function carryOut(confirmed: Plan): Promise<KeySync> {
  const { family, skip } = confirmed
  const result = await orError(
    withComparison(family, confirmed, skip, async (latest, open) => {
      const plan = { ...confirmed, ...narrowTo(confirmed, latest), allRegions: open.allRegions }
      const copier = new KeyCopier(family, open)
      await copier.copyAll(copyable(plan))
      await copier.shareAll(plan.unshared)
      return conclude(plan, copier)
    }),
  )
  if (!(result instanceof LockstepError)) return result
  return { ...summarize(confirmed, 'failed'), error: result, next: result.remedy }
}

/** Returns the result of a sync that has nothing more to try. */
function conclude(plan: Plan, copier?: KeyCopier): KeySync {
  const errors = copier?.errors ?? []
  const error = errors.find(({ code }) => code === 'IN_USE') ?? errors[0] ?? null
  const result = { ...summarize(plan, 'done', copier?.outcomes), error }
  return { ...result, outcome: outcomeOf(result), next: stepAfter(plan, result) }
}

function outcomeOf(result: KeySync): KeySync['outcome'] {
  const { error, keys, notChecked } = result
  if (error !== null && (error.code === 'IN_USE' || !hasSentKeys(result))) return 'failed'
  if (error?.code === 'INTERRUPTED') return 'paused'
  return error === null && notChecked.length === 0 && keys.every(hasArrived) ? 'done' : 'partial'
}

function stepAfter(plan: Plan, { error, keys }: KeySync): Step | null {
  const { family, allRegions, skip } = plan
  const open = keys.filter((key) => !hasArrived(key))
  const lacksPassword =
    hasCode(error, 'LOGIN_REFUSED') ||
    (error === null && plan.unlisted.length > 0 && plan.from.length > 0)
  // The family's own next step says how lockstep gets a password, unless it's the inactive user's.
  const ofFamily = lacksPassword ? nextStep(family, allRegions, skip) : null
  if (ofFamily) return ofFamily
  const again = rerunStep(family.operator, describeRerun(error))
  if (error !== null) return joinSteps(error.remedy, again)
  if (open.some(({ result }) => result !== 'held-back')) {
    const instruction = `If the HSM's message doesn't say why, check with "users list" that every HSM has the key's owner and shared users.`
    return joinSteps({ instruction }, again)
  }
  if (lacksPassword)
    return {
      instruction: 'The next rotation gives that user a new password. Sync again after that.',
    }
  if (open.length > 0)
    return {
      instruction:
        'Compare the keys that were held back in CloudHSM CLI, and copy those that you need as their owner.',
    }
  const accepted = { contact: 'accepted' } as const
  const seen = new Map([...plan.from, ...plan.to].map((region) => [region, accepted]))
  return nextStep(family, allRegions, skip, { seen, isAside: true })
}

function describeRerun(error: LockstepError | null): string {
  if (error?.code === 'IN_USE') return 'When the other run has ended, copy the remaining keys'
  if (error?.code === 'INTERRUPTED') return 'To copy the remaining keys'
  return 'When you have fixed that, copy the remaining keys'
}

function summarize(
  { family, simulated, from, to, missing, unshared, unlisted, skipped }: Plan,
  outcome: KeySync['outcome'],
  outcomes?: KeyCopier['outcomes'],
): KeySync {
  const keys = [...missing, ...unshared].map((one): SyncedKey => {
    const { label, keyClass, reference, owner } = one.key
    const isCopy = 'from' in one
    const blocker = isCopy ? one.blocker : null
    const { result = 'planned', words = null } = outcomes?.get(one) ?? {}
    return {
      label,
      keyClass,
      reference,
      owner,
      from: formatCluster(isCopy ? one.from : one.to),
      to: formatCluster(one.to),
      shareWith: isCopy ? null : one.user.name,
      result: blocker ? 'held-back' : result,
      reason: blocker ?? words,
    }
  })
  const { name } = family.settings
  const left =
    skipped.length > 0 && from.length > 0
      ? [`you skipped ${formatList(skipped)}, where keys may still be missing`]
      : []
  const notChecked = [...unlisted, ...left]
  return { family: name, outcome, error: null, simulated, from, to, keys, notChecked, next: null }
}

function unplanned(family: string, error: LockstepError): KeySync {
  const nothing = { simulated: false, from: [], to: [], keys: [], notChecked: [] }
  return { family, outcome: 'failed', error, ...nothing, next: error.remedy }
}
