// The state: the JSON document that lockstep keeps for each family and Region. docs/architecture.md
// explains how a run uses it.

import * as z from 'zod'
import { type ClusterId, isClusterId, isHsmId, isRegionName } from '../../core/ids.js'
import { canonicalUser, type HsmUserRef, isUserName } from '../../core/model/hsm-user.js'
import { isValidHsmPassword } from '../../core/model/password.js'
import { findNewerFormat, parseJson } from '../../core/text/json.js'
import { UntrustedText } from '../../core/text/printable.js'
import { Secret } from '../../core/text/secret.js'

/**
 * The format that this release writes. Once it's released, any change to the schema must raise this
 * number, and `parseState` must go on reading the earlier formats. See CONTRIBUTING.md.
 */
export const STATE_FORMAT = 1

/** The most characters in a decision's `reason`, so that 50 decisions fit into a secret. */
export const MAX_REASON_LENGTH = 200

const DAY_MS = 24 * 60 * 60 * 1000

const id = z.string().regex(/^\w[\w-]{0,63}$/)
const time = z.iso.datetime()
const user = z.string().regex(/^[A-Z]+:\w{1,31}$/)
const hsmId = z.string().refine(isHsmId)
const secret = z.codec(z.string(), z.instanceof(Secret), {
  decode: (text) => new Secret(text),
  encode: (value) => value.reveal(),
})
const freeText = z.codec(z.string(), z.instanceof(UntrustedText), {
  decode: (text) => new UntrustedText(text),
  encode: (value) => value.raw,
})

const generationSchema = z.strictObject({
  id,
  createdAt: time,
  passwords: z.record(user, secret.refine(isValidHsmPassword)),
  /** False only if lockstep has generated all of these passwords. */
  isGiven: z.boolean(),
})

const decisionSchema = z.strictObject({
  at: time,
  /** `adopt` takes a password from a person or a secret as the current one. See decisions.ts. */
  kind: z.enum(['adopt', 'rotate', 'rollback']),
  generation: id,
  /** The generation that a rollback of this decision returns to. */
  previous: id.optional(),
  /** The caller's ARN, and after "as" the role that it has assumed. */
  by: freeText,
  reason: freeText.optional(),
  /** When every Region had got the generation. It's enough that one Region's state says so. */
  endedAt: time.optional(),
})

const attribution = decisionSchema.pick({ at: true, by: true, reason: true })

const outageSchema = attribution.extend({
  lost: z.array(z.string().refine(isRegionName)).min(1),
  /**
   * When a later failover last named the same Regions. One of them may have had the traffic in
   * between, and the outage in its own state must not count as the latest.
   */
  repeatedAt: time.optional(),
  /** Null while the outage is open. A `failover` ends it by naming other Regions as lost. */
  ended: attribution.extend({ kind: z.enum(['failback', 'failover']) }).nullable(),
})

/** The HSMs that refused a login. Left out with CloudHSM CLI, which doesn't tell which did. */
const refusingHsms = z.array(hsmId).optional()

const refusalSchema = z.strictObject({
  password: secret,
  hsms: refusingHsms,
  /** Present once a failover or failback has tried the password again, which only one of them may. */
  wasRetried: z.literal(true).optional(),
})

const userRecordSchema = z.strictObject({
  /** The generation that every HSM of the cluster has for the user, or null if that isn't known. */
  generation: id.nullable(),
  /** The passwords that the cluster has refused for the user, which aren't tried again unasked. */
  refused: z.array(refusalSchema),
  /**
   * Present if the cluster has refused this user as the acting admin. It has no password, because
   * only `admin-state` may hold that admin's.
   */
  refusedAsAdmin: z.strictObject({ hsms: refusingHsms }).optional(),
})

const clusterRecordSchema = z.strictObject({
  users: z.record(user, userRecordSchema),
  /** When the whole cluster was last set and verified, and which HSMs it had then. */
  verifiedAt: time.nullable(),
  hsms: z.array(hsmId),
  /** The admins who signed that run's writes, if the cluster needs a quorum. */
  approvedBy: z.array(z.string().refine(isUserName)).optional(),
})

const changingSchema = z.strictObject({
  /** Tells a rotation or rollback from a repair that sets the same generation again. */
  kind: z.enum(['rotate', 'rollback', 'repair']),
  generation: id,
  /** Whether the applications count as stopped, so that `after-change` must still run. */
  stopped: z.boolean(),
  /** The code of the error at which the last run paused. A later release may have further codes. */
  error: freeText.optional(),
})

/** The state as it's stored. docs/formats/ has the same as a JSON schema. */
export const stateSchema = z.strictObject({
  format: z.literal(STATE_FORMAT),
  /** How many times the document has been written. */
  revision: z.number().nonnegative(),
  /**
   * The SHA-256 of the cluster certificate, which clones and restored clusters share. It says whose
   * passwords these are. Null until the state has a password, and AWS has shown a certificate.
   */
  certificate: z
    .string()
    .regex(/^[0-9a-f]{64}$/)
    .nullable(),
  generations: z.array(generationSchema),
  /**
   * Oldest first. The last decision's generation is the "desired" one, which clusters should get.
   */
  decisions: z.array(decisionSchema),
  /** The failovers in which this Region has remained, oldest first. Only the last can be open. */
  outages: z.array(outageSchema),
  /** The generation that this Region's applications were last given. */
  lastPublished: id.nullable(),
  /** A change that has begun here and hasn't ended. */
  changing: changingSchema.nullable(),
  /**
   * How many scheduled jobs in a row have taken the lease without finishing. A run that a person
   * starts resets it to 0.
   */
  attempts: z.int().nonnegative(),
  clusters: z.record(z.string().refine(isClusterId), clusterRecordSchema),
  /** A lock that says which run may make changes in this Region, and until when. */
  lease: z
    .strictObject({
      holder: freeText,
      until: time,
      /** Lets a run on the same host see that the holder was killed. See process-identity.ts. */
      process: z.string().optional(),
    })
    .nullable(),
  /**
   * Until when an earlier run's command may still reach an HSM or a secret, and which generation it
   * would set. `generation` is null if runs with different generations may have sent commands.
   */
  inFlight: z.strictObject({ until: time, generation: id.nullable() }).nullable(),
})

/** All that lockstep keeps for one family in one Region. Times are UTC, ISO 8601. */
export type RegionState = z.output<typeof stateSchema>

/**
 * One set of passwords for applications, with an ID. It has a password for each user, or with
 * `alternate` for one of the two.
 */
export type Generation = z.output<typeof generationSchema>

/** A record of who chose which generation to be set, when and why. */
export type Decision = z.output<typeof decisionSchema>

/** What a decision does: it adopts a password, rotates, or rolls back. */
export type DecisionKind = Decision['kind']

/** The time from a failover until its failback. See outages.ts. */
export type Outage = z.output<typeof outageSchema>

/** What was last seen on a cluster. */
export type ClusterRecord = z.output<typeof clusterRecordSchema>
type UserRecord = z.output<typeof userRecordSchema>

/** A password that was refused on a cluster. */
export type Refusal = z.output<typeof refusalSchema>

/** A change that has begun in a Region, and hasn't ended. */
export type Changing = z.output<typeof changingSchema>

/** What a state calls an unfinished change. It outlasts the command that began the change. */
export type ChangingKind = Changing['kind']

/**
 * What a stored document turns out to be: a valid `state`, one with `damage`, which is a sentence
 * that doesn't quote it, or the work of a later release, with its `newerFormat`.
 */
export type ParsedState =
  | { readonly state: RegionState }
  | { readonly damage: string }
  | { readonly newerFormat: number }

/** Returns `--reason` as a state stores it. */
export function storedReason(reason = ''): UntrustedText | undefined {
  return reason === '' ? undefined : new UntrustedText(reason)
}

/** Returns the state of a Region in which lockstep has never written. */
export function emptyState(): RegionState {
  return {
    format: STATE_FORMAT,
    revision: 0,
    certificate: null,
    generations: [],
    decisions: [],
    outages: [],
    lastPublished: null,
    changing: null,
    attempts: 0,
    clusters: {},
    lease: null,
    inFlight: null,
  }
}

/**
 * Parses and validates a stored document, which may have been written by something other than
 * lockstep. Null and `{}` count as an empty state.
 * @param now milliseconds since 1970
 */
export function parseState(text: Secret | null, now: number): ParsedState {
  // AWS's console can't create a secret without a value, so a new secret may contain `{}`.
  if (text === null || text.reveal() === '{}') return { state: emptyState() }
  const json = parseJson(text.reveal())
  // The format comes first, since nothing else in a newer document need fit this release's schema.
  const newerFormat = findNewerFormat(STATE_FORMAT, json)
  if (newerFormat !== null) return { newerFormat }

  const { data: state, error } = stateSchema.safeParse(json)
  if (error) {
    const field = error.issues[0]?.path[0]
    if (field === undefined) return { damage: "It isn't a JSON object with lockstep's fields." }
    return { damage: `Its field "${String(field)}" isn't valid.` }
  }
  if (timesIn(state).some((at) => Date.parse(at) > now + DAY_MS))
    return { damage: "It has a time that is more than a day ahead of this host's clock." }
  const kept = state.generations.map((generation) => generation.id)
  const needed = [state.decisions.at(-1)?.generation, state.lastPublished]
  if (needed.some((generation) => generation && !kept.includes(generation)))
    return { damage: 'It names a password that it does not have.' }
  return { state }
}

/** Returns a state as JSON, with its passwords in plain text. */
export function formatState(state: RegionState): Secret {
  return new Secret(JSON.stringify(stateSchema.encode(state)))
}

/** Returns a deep copy, which can be changed. */
export function copyState(state: RegionState): RegionState {
  return stateSchema.decode(stateSchema.encode(state))
}

/** Returns what is known of a user on a cluster. */
export function userRecord(state: RegionState, clusterId: ClusterId, ref: HsmUserRef): UserRecord {
  return state.clusters[clusterId]?.users[canonicalUser(ref)] ?? { generation: null, refused: [] }
}

/** Changes what is known of a user on a cluster, and returns the cluster's record. */
export function setUserRecord(
  draft: RegionState,
  clusterId: ClusterId,
  ref: HsmUserRef,
  change: Partial<UserRecord>,
): ClusterRecord {
  const cluster = draft.clusters[clusterId] ?? { users: {}, verifiedAt: null, hsms: [] }
  cluster.users[canonicalUser(ref)] = { ...userRecord(draft, clusterId, ref), ...change }
  draft.clusters[clusterId] = cluster
  return cluster
}

/** Tells whether a state counts its Region's applications as stopped. */
export function countsAsStopped({ changing }: RegionState): boolean {
  return changing?.stopped ?? false
}

/** Returns a `lease` or an `inFlight`, or null if it has expired. */
export function unlessExpired<T extends { until: string }>(
  period: T | null,
  now: number,
): T | null {
  return period !== null && Date.parse(period.until) > now ? period : null
}

function timesIn(state: RegionState): string[] {
  const { generations, decisions, outages, clusters, lease, inFlight } = state
  return [
    ...generations.map(({ createdAt }) => createdAt),
    ...decisions.flatMap(({ at, endedAt }) => [at, endedAt]),
    ...outages.flatMap(({ at, repeatedAt, ended }) => [at, repeatedAt, ended?.at]),
    ...Object.values(clusters).map(({ verifiedAt }) => verifiedAt),
    lease?.until,
    inFlight?.until,
  ].filter((at) => typeof at === 'string')
}
