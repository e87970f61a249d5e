import { parseResource } from '../../aws/access.js'
import type { AwsLocations } from '../../aws/location.js'
import { isSkipped } from '../../clusters/choose-clusters.js'
import type { ClusterRef } from '../../clusters/cluster.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { Owner } from '../../common/owner.js'
import type { Stage } from '../../common/stages.js'
import { hideCommand } from '../../common/text.js'
import { VERSION } from '../../common/version.js'
import type { EngineOptions, RotationPorts } from '../../rotation/engine/ports.js'
import type { RotationState } from '../../rotation/history/state.js'
import { type Summary, summarize } from '../../rotation/history/summary.js'
import type { Invocation } from '../../rotation/journal/events.js'
import { type Preview, type Question, unlessAborted } from '../host.js'
import { type AdminLogins, AdminStore } from '../inputs/admin-store.js'
import { adminNames, chooseAdmins, fetchAdminPasswords, type Involved } from '../inputs/admins.js'
import { coldIdsIn } from '../members.js'
import type { Context, ReachedClusters, RecoveryPorts } from '../services/services.js'
import { DEFAULTS } from '../settings.js'

// What the actions that run the engine have in common.

/** What holds for one plan or run, and so is no setting. */
export interface PlanOptions {
  /** The HSMs, clusters and Regions to continue without. */
  readonly skip?: readonly string[] | undefined
  /** Why you rotate or skip, for the journal and the report. */
  readonly reason?: string | undefined
  /** A change or incident number, for the journal and the report. */
  readonly ticket?: string | undefined
}

/** What holds for one run that changes passwords. */
export interface RunOptions extends PlanOptions {
  /** Gives consent in advance, to the plan and to a takeover. */
  readonly confirmed?: boolean | undefined
  /** Runs the checks, and changes nothing. */
  readonly dryRun?: boolean | undefined
  /** Tries a password again that a cluster has refused in an earlier run. */
  readonly retry?: boolean | undefined
  /** Pauses the rotation before this stage. */
  readonly pauseBefore?: Stage | undefined
}

/** How a run has ended. A refusal or a pause is a result too: see `summary.problems`. */
export interface RotationResult {
  readonly summary: Summary
  /** It's null unless this run has made a plan. */
  readonly preview: Preview | null
}

/** The same inside the library, with the engine's whole state. */
export interface EndedRun {
  readonly state: RotationState
  readonly preview: Preview | null
}

/** What a caller gets of a run. */
export const resultOf = ({ state, preview }: EndedRun): RotationResult => ({
  summary: summarize(state),
  preview,
})

/** The engine's options, except for the invocation. */
export const engineOptions = (
  { settings, services }: Context,
  options: RunOptions,
): Omit<EngineOptions, 'invocation'> => ({
  skip: options.skip ?? [],
  cold: coldIdsIn(settings),
  lost: [...services.lost],
  pauseBefore: options.pauseBefore ?? null,
  retry: options.retry === true,
  dryRun: options.dryRun ?? false,
  createMissing: settings.createMissing ?? false,
  bakeMs: settings.bakeMs ?? 0,
  drainMs: settings.drainMs ?? 0,
  lockoutLimit: settings.lockoutLimit ?? DEFAULTS.lockoutLimit,
})

/** After a failover, the primary isn't in the Region that the settings say. */
export const locatePrimary = (
  { store }: AwsLocations,
  description: string,
): AwsLocations['store'] => {
  const { region } = parseResource(description.replace(/^secretsmanager:/, ''))
  return store && { ...store, region: region ?? store.region }
}

/** How a run was called, for its journal. */
export const invocationOf = (
  { settings }: Context,
  options: PlanOptions,
  { identities, locations }: ReachedClusters,
  { store, admins, ofAdmin }: Pick<Invocation, 'store' | 'admins'> & { ofAdmin?: true | undefined },
): Invocation => ({
  version: VERSION,
  store: hideCommand(store),
  admins,
  identities,
  locations: { ...locations, store: ofAdmin ? null : locatePrimary(locations, store) },
  hooks: ofAdmin
    ? []
    : [
        ...(settings.beforeChange ? (['before-change'] as const) : []),
        ...(settings.afterChange ? (['after-change'] as const) : []),
      ],
  reason: options.reason?.trim() || null,
  ticket: options.ticket?.trim() || null,
})

/**
 * Reads who makes the change and who approves it, and fetches the admins' passwords.
 * @param given the logins, if the action has chosen them itself
 */
export const readAdmins = async (
  context: Context,
  subjects: {
    readonly clusters: readonly ClusterRef[]
    readonly skip: readonly string[]
    /** Null if none of the family's users logs in. */
    readonly users: readonly HsmUserRef[] | null
  },
  given?: AdminLogins,
) => {
  const { settings, host, services } = context
  const { clusters, skip, users } = subjects
  const used = clusters.filter((cluster) => !isSkipped(cluster, skip))
  const stored =
    given ?? (await AdminStore.find(context))?.logins(used.map(({ clusterId }) => clusterId))
  const involved = { used, all: clusters }
  const admins = chooseAdmins(settings, involved, Boolean(stored ?? host.askSecret))
  const openApprovals = await services.readSigners({ clusters, admins, users })
  const { adminOf, ...logins } = stored ?? (await fetchConfiguredAdmins(context, involved))
  return { ...logins, ports: { openApprovals, adminOf } }
}

/** Fetches the admins' passwords from where the settings say. */
export const fetchConfiguredAdmins = async (
  { settings, host, services }: Context,
  involved: Involved,
): Promise<AdminLogins> => {
  const admins = chooseAdmins(settings, involved, host.askSecret !== undefined)
  const adminOf = await fetchAdminPasswords(admins, services.secrets)
  return { names: adminNames(admins), adminOf, follow: (locking) => locking }
}

type CommonPorts = Pick<
  RotationPorts,
  'clock' | 'process' | 'uuid' | 'journals' | 'onEvent' | 'signal' | 'describe' | 'onSilence'
>

/** Tells the host that the engine begins, and returns the ports that every run has. */
export const begin = ({ host, services, recovery }: Context): CommonPorts & RecoveryPorts => {
  host.emit?.({ type: 'begun' })
  const { clock, process, uuid, journals, onSilence } = services
  const onEvent: RotationPorts['onEvent'] = (entry, state) =>
    host.emit?.({ type: 'progress', entry, state })
  return {
    ...recovery,
    clock,
    process,
    uuid,
    journals,
    onEvent,
    onSilence,
    signal: host.signal ?? new AbortController().signal,
    ...(host.describe && { describe: host.describe.bind(host) }),
  }
}

/**
 * Returns true if consent was given in advance, and null if there is no person to ask.
 * @throws {LockstepError} `INTERRUPTED` if the host's signal aborts before the answer
 */
export const ask = async (
  { host }: Context,
  question: Question,
  confirmed = false,
): Promise<boolean | null> => {
  // Only `true` is consent. A caller in JavaScript may pass a text such as "false".
  if (confirmed === true) return true
  const confirm = host.confirm?.bind(host)
  if (confirm === undefined) return null
  return (await unlessAborted(host.signal, () => confirm(question))) === true
}

/** Shows a plan, and asks the same about it. */
export const askToStart = (
  context: Context,
  preview: Preview,
  options: RunOptions & { readonly discardPending?: boolean | undefined },
): Promise<boolean | null> => {
  context.host.emit?.({ type: 'plan', preview })
  if (options.discardPending === true) context.notify({ code: 'DISCARDS_PENDING' })
  return ask(context, { about: 'start', plan: preview.plan }, options.confirmed)
}

/** Asks the same about a process that may still be running. */
export const askToTakeOver = async (context: Context, owner: Owner, confirmed = false) => {
  if (confirmed !== true && context.host.confirm === undefined) return null
  // The plan of a recovery has said it.
  if (context.recovery === undefined) context.notify({ code: 'TAKING_OVER', owner })
  return ask(context, { about: 'takeover', owner }, confirmed)
}
