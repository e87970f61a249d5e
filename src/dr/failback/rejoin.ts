// What a failback does besides setting passwords: it copies the keys, and ends the outage.

import { distinctBy } from '../../core/collections.js'
import { Listing, LockstepError, Message, Quotation } from '../../core/errors/errors.js'
import type { Step } from '../../core/errors/step.js'
import type { RegionName } from '../../core/ids.js'
import { isoTime } from '../../core/io/clock.js'
import { formatList, pluralize } from '../../core/text/format.js'
import { UntrustedText } from '../../core/text/printable.js'
import type { MissingKey } from '../../family/keys/compare-keys.js'
import { CHECK_KEY_USERS, COPY_BY_HAND } from '../../family/keys/key-findings.js'
import { formatKey, isOwnedBy } from '../../family/keys/keys.js'
import { type Finding, Findings } from '../../family/results/findings.js'
import { hasAllCredentials } from '../../family/secrets/credentials.js'
import { type Outage, storedReason } from '../../family/state/document.js'
import { endOutage, outagesSinceFailback } from '../../family/state/outages.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { type KeySyncContext, withCredentials } from '../../key-sync/clusters.js'
import { isExcepted, type KeySyncScope, requireExceptedExist } from '../../key-sync/compare.js'
import {
  confirmAndSync,
  isKeySynced,
  type KeySyncPlan,
  type KeySyncResult,
  planKeySync,
  type SyncedKey,
} from '../../key-sync/sync-keys.js'
import type {
  RegionSnapshot,
  RejoinContext,
  RejoinHandler,
} from '../../rotation/model/change-kind.js'
import { regionNames } from '../../rotation/plan/stages.js'
import { UnsyncedKeysError } from './after-failback.js'

/** What a failback was told about keys. */
export interface FailbackKeyOptions extends Pick<KeySyncScope, 'yes' | 'except'> {
  /** False for `--no-keys`. */
  readonly keys?: boolean | undefined
  /**
   * Whether the command has several families, so that a key of `except` may be another family's.
   */
  readonly all?: boolean | undefined
  /** Shows the keys that one family lacks, and returns whether to copy them. */
  confirmKeys(plan: KeySyncResult): Promise<boolean>
}

/** One family's way back from an outage. */
export class FailbackRejoin implements RejoinHandler {
  /** The results of the syncs so far, oldest first. */
  readonly syncs: KeySyncResult[] = []

  constructor(
    private readonly outage: Outage,
    readonly returning: readonly RegionName[],
    private readonly request: FailbackKeyOptions,
  ) {}

  get copiesKeys(): boolean {
    return this.request.keys ?? true
  }

  /** If this Region lacks keys, all Regions get theirs now, so that a person is asked only once. */
  async beforeStart(run: RejoinContext, region: RegionName): Promise<void> {
    const plan = await this.#plan(run)
    if (plan && [...plan.missing, ...plan.unshared].some(({ to }) => to.region === region))
      await this.#sync(plan, [region])
  }

  async finish(run: RejoinContext): Promise<Finding[]> {
    const returning = run.regions.filter(({ region }) => this.returning.includes(region.name))
    const remaining = run.regions.filter((one) => !returning.includes(one))
    const broken = returning.find(({ clusters, isAccepted }) => clusters.length > 0 && !isAccepted)
    if (broken)
      throw new LockstepError(
        'LOGIN_REFUSED',
        `no login has shown that ${broken.region.name} works`,
      )
    const plan = await this.#plan(run)
    const { findings = [], error } = plan ? await this.#sync(plan, plan.to) : {}
    if (error) throw error
    const coldAgain = this.#findColdAgain(remaining)

    // A returning Region may have an open outage from before, which would hold if this run were
    // killed.
    await run.confirmLeases()
    const { family, caller, request } = run
    const at = isoTime(family.clock.now())
    const who = { at, by: new UntrustedText(caller), reason: storedReason(request.reason) }
    for (const { region } of [...returning, ...remaining]) {
      await region.state.update((draft) => {
        endOutage(draft, this.outage, request.skip.regions, who)
      })
    }
    // The sync has chosen its step while the family was still failed over.
    const left = findings.map((finding) => (finding.needs ? { ...finding, remedy: null } : finding))
    return [...left, ...coldAgain]
  }

  /**
   * A Region that was started in this outage may have made keys, which no listing shows once it's
   * cold. We recognize such a Region by a verified password in its state, so there is no warning if
   * lockstep has never stored the family's password.
   */
  #findColdAgain(regions: readonly RegionSnapshot[]): Finding[] {
    const findings = new Findings(null)
    for (const { region, clusters } of this.copiesKeys ? regions : []) {
      const { document } = region.state
      const [{ at } = this.outage] = outagesSinceFailback(document)
      const records = Object.values(document.clusters)
      const hasRun = records.some(({ verifiedAt }) => verifiedAt && verifiedAt > at)
      if (clusters.length > 0 || !hasRun) continue
      findings.add(
        'unknown',
        'NOT_CHECKED',
        `${region.name} has run during the outage, but has no HSMs now, so its keys weren't compared`,
        `If applications have made keys there, give it an HSM again, and run "repair" and "keys sync".`,
      )
    }
    return findings.all
  }

  /** Compares the keys of all running clusters. Null with CMU or `--no-keys`. */
  async #plan(run: RejoinContext): Promise<KeySyncPlan | null> {
    const { family, sessions, regions } = run
    const { yes, except, all } = this.request
    if (!this.copiesKeys || !capabilitiesOf(sessions.client.utility).listsKeys) return null
    const running = regions.filter(({ clusters }) => clusters.length > 0)
    const unknown = running.find((one) => !hasAllCredentials(family.settings, one.credentials))
    if (unknown)
      throw new UnsyncedKeysError(
        `lockstep has no password with which to list the keys of ${unknown.region.name}`,
      )
    const names = regionNames(running)
    const plan = await planKeySync(
      {
        family,
        skip: run.request.skip,
        skipped: [],
        withContext: (work) => openClusters(run).then(work),
      },
      { from: names, to: names, yes, except },
    )
    if (!all && plan.missing.length > 0) requireExceptedExist([plan], except)
    return plan
  }

  /**
   * Copies a plan's keys, and throws unless these Regions have got theirs. Keys that are newer than
   * the plan are only findings, since applications may never stop making them.
   */
  async #sync(plan: KeySyncPlan, regions: readonly RegionName[]): Promise<KeySyncResult> {
    const sync = await confirmAndSync(plan, this.request.confirmKeys)
    this.syncs.push(sync)
    const missing = sync.keys.filter((key) => !isKeySynced(key) && !isExcepted(key, plan.except))
    const left = missing.filter((key) => regions.includes(key.region))
    if (left.length === 0) return sync
    if (sync.error) throw sync.error
    if (sync.outcome === 'declined') {
      // Only the person knows which of these keys was the reason, so no step may leave any out.
      const message = describeLeft('you declined to copy', missing)
      const instruction = 'If a key was deleted on purpose, add --except with its label.'
      throw new UnsyncedKeysError(message, null).withRemedy({ instruction })
    }

    const reasons = distinctBy(left, ({ reason }) => String(reason)).flatMap(
      ({ result, reason }) => {
        if (reason === null) return []
        return result === 'held-back' ? `That is because ${reason}.` : new Quotation(reason)
      },
    )
    const references = [...new Set(left.map(({ reference }) => reference))]
    throw new UnsyncedKeysError(
      describeLeft("lockstep couldn't copy", left).withDetails(...reasons),
      references,
      plan.missing.some((gap) => references.includes(gap.key.reference) && lacksOwner(plan, gap)),
    ).withRemedy(remedyFor(plan, left))
  }
}

function describeLeft(what: string, keys: readonly SyncedKey[]): Message {
  const lacking = formatList([...new Set(keys.map(({ region }) => region))])
  const headline = `${what} ${pluralize(keys.length, 'key')} to ${lacking}`
  return new Message(headline, new Listing('Keys', keys.map(formatKey)))
}

/** Returns what a person must do before another failback could copy these keys, if anything. */
function remedyFor({ gaps }: KeySyncPlan, left: readonly SyncedKey[]): Step | null {
  if (left.some(({ result }) => result === 'failed')) return { instruction: CHECK_KEY_USERS }
  // A key that only `--yes` has held back has no blocker here, and a person can confirm its copy.
  const blocked = gaps.flatMap((gap) => (gap.kind === 'missing' && gap.blocker ? gap.key : []))
  const isBlocked = left.some((key) => blocked.some(({ reference }) => reference === key.reference))
  return isBlocked ? { instruction: COPY_BY_HAND } : null
}

/** Tells whether a key belongs to one of the family's users that can't log in on both clusters. */
function lacksOwner({ family, listings }: KeySyncPlan, { key, from, to }: MissingKey): boolean {
  const listed = listings.filter(({ user }) => isOwnedBy(key, user)).map(({ cluster }) => cluster)
  const isOwn = family.settings.users.some((user) => isOwnedBy(key, user))
  return isOwn && !(listed.includes(from) && listed.includes(to))
}

/**
 * A sync usually keeps out of a run's way. This one uses the run's leases, sessions and passwords.
 */
async function openClusters(run: RejoinContext): Promise<KeySyncContext> {
  const { family, sessions, guard, regions, confirmLeases } = run
  const clusters = regions.flatMap(({ clusters, credentials }) =>
    clusters.map((one) => withCredentials(family.settings, one, credentials, credentials)),
  )
  // The sessions may have been idle during a hook or a question.
  await sessions.closeBroken(clusters, family.clock, 'user')
  await confirmLeases()
  const allRegions = new Map(regions.map(({ region }) => [region.name, region]))
  return { clusters, hasKeyCommands: true, guard, allRegions, requireStillNotInUse: confirmLeases }
}
