import { isDeepStrictEqual } from 'node:util'
import * as z from 'zod'
import { UTILITIES } from '../../clusters/choose-utility.js'
import { sameName, type UserKey, userName } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { ownerSchema } from '../../common/owner.js'
import type { Problem } from '../../common/problems/problem.js'
import { problemSchema } from '../../common/problems/rotation.js'
import { withoutText } from '../../common/recorded-problems.js'
import {
  clusterIdSchema,
  hsmIdSchema,
  listOf,
  opaqueIdSchema,
  plainNameSchema,
  regionSchema,
  rotationIdSchema,
  timeSchema,
  userKeySchema,
} from '../../common/schemas.js'
import { ROLLOUTS } from './targets.js'

// Whatever can write the store can write these. So they have codes and IDs, never sentences or
// commands, and they come in only through their schemas. Whether a record fits the settings is
// decided in `scope.ts`.

const leftAloneSchema = z.strictObject({
  reason: z.enum([
    'joining',
    'no-hsms',
    'not-active',
    'unreachable',
    'shared-address',
    'cold',
    'started',
    'lost',
  ]),
  hsmIds: listOf(hsmIdSchema),
})

/**
 * Why a run has skipped a cluster by itself, and the HSMs at fault, if they are known. A cluster is
 * `started` if it was `cold`, and has got an HSM since.
 */
export type LeftAlone = Readonly<z.infer<typeof leftAloneSchema>>

export const skippedSchema = z.strictObject({
  clusterId: clusterIdSchema,
  hsmId: hsmIdSchema.nullable(),
  because: leftAloneSchema.exactOptional(),
})

/** `hsmId` is null if the whole cluster is skipped. */
export type Skipped = Readonly<z.infer<typeof skippedSchema>>

/** Identifies the first `entries` lines of a journal: changing any of them changes the hash. */
export interface Checkpoint {
  readonly entries: number
  /** Of the last of those lines, which contains the hash of the line before it. */
  readonly sha256: string
}

const checkpointSchema = z.strictObject({
  entries: z.int().min(1),
  sha256: z.string().regex(/^[0-9a-f]{1,64}$/),
  runId: opaqueIdSchema,
  host: plainNameSchema,
})

/** A checkpoint of the journal that contains this run. Each host has a journal of its own. */
export type RunCheckpoint = Readonly<z.infer<typeof checkpointSchema>>

export const alternationSchema = z.strictObject({ from: userKeySchema, to: userKeySchema })

/**
 * The user in use before a rotation with `alternate`, and after it. In a repair, they are
 * the same.
 */
export type Alternation = Readonly<z.infer<typeof alternationSchema>>

/** A `KnownCluster`. */
export const knownClusterSchema = z.strictObject({
  clusterId: clusterIdSchema,
  region: regionSchema,
  profile: z
    .string()
    .regex(/^\P{C}{1,255}$/u)
    .nullable(),
  account: z
    .string()
    .regex(/^\d{12}$/)
    .nullable(),
  hsmIds: listOf(hsmIdSchema),
})

/** A version in Secrets Manager has 64 KB. */
const MAX_HELD_PROBLEMS = 5

/**
 * A run that owns a record never stops for these. Their advice would be wrong for a pause, or name
 * other clusters.
 */
const NEVER_HELD: readonly Problem['code'][] = [
  'BAD_SKIP',
  'CANNOT_REPLACE_PASSWORD',
  'CANNOT_ROLL_BACK',
  'CLAIM_NAMES_STANDBY',
  'CLAIM_PARTLY_ACCEPTED',
  'CLONE_NOT_LISTED',
  'CLUSTERS_BEHIND',
  'CONFIRMATION_REQUIRED',
  'COPY_OUTDATED',
  'DECLINED',
  'HSMS_SKIPPED',
  'JOURNAL_MODIFIED',
  'KILLED',
  'NO_ROTATION',
  'OLD_PASSWORD_REFUSED',
  'OLD_PASSWORD_UNKNOWN',
  'OTHER_USER_IN_USE',
  'OWNER_MAY_BE_RUNNING',
  'PASSWORD_NOT_ACCEPTED',
  'RECORD_DOES_NOT_FIT',
  'RECORD_MISSING',
  'ROLLBACK_TOO_LATE',
  'SCOPE_NOT_CONFIRMED',
  'STORE_FULL',
  'STORE_HAS_OTHER_PASSWORD',
  'STORE_OF_OTHER_CLUSTERS',
  'USER_NOT_FOUND',
]

/** What the record of a paused rotation keeps of its problems. */
export const problemsToHold = (problems: readonly Problem[]): readonly Problem[] =>
  problems
    .map(withoutText)
    .filter(({ code }) => !NEVER_HELD.includes(code))
    .slice(0, MAX_HELD_PROBLEMS)

/** What these problems change in a record's `doubted`. */
export const addDoubts = (
  { doubted = [] }: PendingRecord,
  problems: readonly Problem[],
): Pick<PendingRecord, 'doubted'> => {
  const added = problems.flatMap((problem) =>
    problem.code === 'ROUTE_NOT_CONFIRMED' ? problem.where.clusterId : [],
  )
  return added.length === 0 ? {} : { doubted: [...new Set([...doubted, ...added])] }
}

const heldProblemsSchema = listOf<z.ZodType<Problem>>(problemSchema).refine((problems) =>
  isDeepStrictEqual(problems, problemsToHold(problems)),
)

const fieldsSchema = z.strictObject({
  rotationId: rotationIdSchema,
  family: z
    .string()
    .regex(/^[\w-]+$/)
    .nullable(),
  startedAt: timeSchema,
  utility: z.enum(UTILITIES),
  /** The source first. Includes skipped clusters. */
  clusters: z.array(knownClusterSchema).min(1).readonly(),
  users: z.array(userKeySchema).min(1).readonly(),
  alternate: alternationSchema.nullable(),
  rollout: z.enum(ROLLOUTS),
  createMissing: z.boolean(),
  /** It sets the store's current password again, and promotes nothing. */
  repair: z.boolean(),
  /** Its user is one of the family's two admins, who change each other. It only goes forward. */
  ofAdmin: z.literal(true).exactOptional(),
  /** Every target accepted the store's current passwords in preflight. */
  knowsOld: z.boolean(),
  /**
   * The version IDs of the claims that preflight saw. A claim's date can't tell whether it came
   * later, because a person may move the label to an old version.
   */
  earlyClaims: listOf(opaqueIdSchema).exactOptional(),
  direction: z.enum(['forward', 'back']),
  skipped: listOf(skippedSchema),
  /**
   * The clusters that may have been changed. A cluster is added before its first write. While a run
   * works, the store may have more of them than it has reached: see `Ownership`.
   */
  written: listOf(clusterIdSchema),
  /** The clusters whose first write a run is known to have got to. They need no bake time. */
  reached: listOf(clusterIdSchema).default([]),
  /**
   * The clusters whose last login was with the pending password. It only says which password is
   * likelier.
   */
  accepted: listOf(clusterIdSchema).default([]),
  /** The clusters whose applications `beforeChange` may have stopped. See `downtime.ts`. */
  downtime: listOf(clusterIdSchema).default([]),
  /** A run has paused because another cluster had an address of these. Later runs may not see it. */
  doubted: listOf(clusterIdSchema).exactOptional(),
  /** The users that had MFA in preflight. A target that lacks the user, or its MFA, gets it too. */
  mfa: listOf(z.strictObject({ user: userKeySchema, isQuorumKey: z.boolean() })),
  /**
   * The users whose pending password a resume with `newPasswords` has yet to replace. It must not
   * become current.
   */
  replacing: listOf(userKeySchema),
  /**
   * No command of an earlier owner can arrive after this time; nor of this one, if `isIdle`. It's
   * null in the record that takes over from an owner that may still be running, because it counts
   * from after that write.
   */
  quietAt: timeSchema.nullable(),
  /** The clusters to which those commands were sent; null if that isn't known. */
  unanswered: listOf(clusterIdSchema).nullable(),
  /**
   * One of them may undo what the owner sets, so it has to set and verify again after `quietAt`.
   */
  mixed: z.boolean(),
  /** The owner only waits for `quietAt`, and sends nothing before it writes the record again. */
  awaitsQuiet: z.boolean(),
  /** Every target is verified, and the direction is final. No HSM is needed any more. */
  finishing: z.boolean(),
  owner: ownerSchema,
  /** Set if the owner has paused. */
  held: z
    .strictObject({
      problems: heldProblemsSchema,
      /**
       * An operator stopped the run, whatever problem that caused. A scheduler sends SIGTERM
       * instead.
       */
      byCtrlC: z.boolean().optional(),
      checkpoint: checkpointSchema.nullable(),
    })
    .nullable(),
})

/**
 * All that a host needs to continue a rotation. It's part of the first user's pending version in
 * the store.
 */
export type PendingRecord = Readonly<z.infer<typeof fieldsSchema>>

/** Whether the record's `quietAt` and `unanswered` cover its owner's own commands too. */
export const isIdle = ({ held, awaitsQuiet }: PendingRecord): boolean =>
  held !== null || awaitsQuiet

/** The problem of a rotation whose work is done, except that `afterChange` has failed. */
export const failedAfterHook = ({ held }: PendingRecord) => {
  const [problem] = held?.problems ?? []
  return problem?.code === 'HOOK_FAILED' && problem.hook === 'after-change' ? problem : null
}

/** Whether a problem names no other user or cluster than the record's, except for an admin. */
export const isProblemOf = ({ users, clusters }: PendingRecord, problem: Problem): boolean => {
  const isOfAdmin = 'isAdmin' in problem && problem.isAdmin
  // An HSM may list a name in another case, and an admin as PCO.
  const user = 'user' in problem ? problem.user : undefined
  const isOfUser =
    user === undefined || users.some((own) => sameName(userName(own), userName(user)))
  if (!isOfUser && !isOfAdmin) return false
  if (!('where' in problem)) return true
  const { where } = problem
  return clusters.some(
    ({ clusterId, region }) => clusterId === where.clusterId && region === where.region,
  )
}

type Clusters = PendingRecord['clusters']

/** The user whose secret has the record and the ending. There is always at least one user. */
export const firstUserOf = ({ users }: Pick<PendingRecord, 'users'>): UserKey => users[0] as UserKey

/** The IDs of a record's clusters, in their order. It includes skipped clusters. */
export const clusterIdsOf = (record: {
  readonly clusters: readonly { readonly clusterId: ClusterId }[]
}): ClusterId[] => record.clusters.map(({ clusterId }) => clusterId)

/** Whether two lists have the same clusters in the same order. Their HSMs may differ. */
export const haveSameClusters = (first: Clusters, second: Clusters): boolean =>
  first.length === second.length &&
  first.every(
    ({ clusterId, region }, at) =>
      clusterId === second[at]?.clusterId && region === second[at].region,
  )

/** Whether two records have the same users and clusters, as all records of one rotation do. */
export const haveSameSubjects = (first: PendingRecord, second: PendingRecord): boolean =>
  first.users.join() === second.users.join() && haveSameClusters(first.clusters, second.clusters)

/** For each field that names users or clusters: whether they are the record's own. */
const consistencyOf = (
  record: PendingRecord,
): Readonly<Partial<Record<keyof PendingRecord, boolean>>> => {
  const { users, alternate, repair, held } = record
  const clusterIds = clusterIdsOf(record)
  const isUser = (user: string) => users.some((own) => own === user)
  const isCluster = (clusterId: string) => clusterIds.some((own) => own === clusterId)
  return {
    users: new Set(users.map((user) => user.toLowerCase())).size === users.length,
    clusters: new Set(clusterIds).size === clusterIds.length,
    alternate:
      alternate === null ||
      (users.length === 2 &&
        isUser(alternate.from) &&
        isUser(alternate.to) &&
        repair === (alternate.from === alternate.to)),
    ofAdmin: !record.ofAdmin || users.every((user) => user.startsWith('CO:')),
    skipped: record.skipped.every(({ clusterId }) => isCluster(clusterId)),
    written: record.written.every(isCluster),
    reached: record.reached.every(isCluster),
    accepted: record.accepted.every(isCluster),
    downtime: record.downtime.every(isCluster),
    doubted: record.doubted?.every(isCluster) ?? true,
    unanswered: record.unanswered?.every(isCluster) ?? true,
    mfa: record.mfa.every(({ user }) => isUser(user)),
    replacing: record.replacing.every(isUser),
    held: held === null || held.problems.every((problem) => isProblemOf(record, problem)),
  }
}

export const recordSchema: z.ZodType<PendingRecord> = fieldsSchema.superRefine(
  (record, context) => {
    for (const [field, isConsistent] of Object.entries(consistencyOf(record))) {
      if (!isConsistent) context.addIssue({ code: 'custom', path: [field] })
    }
  },
)

/**
 * How a rotation ends. A switch to the other user can be rolled back after it has completed: then
 * the first counts.
 */
export const OUTCOMES = ['rolled-back', 'completed'] as const

export const endingSchema = z.strictObject({
  outcome: z.enum(OUTCOMES),
  endedAt: timeSchema,
  record: recordSchema,
  checkpoint: checkpointSchema.nullable(),
  /** When the last rotation was rolled back, if it was. A repair keeps it, since it isn't one. */
  rolledBackAt: timeSchema.optional(),
  /** When this or an earlier rotation last set a password on each cluster. */
  set: listOf(z.strictObject({ clusterId: clusterIdSchema, at: timeSchema })).optional(),
})

/**
 * How a rotation ended. It's part of the state of the first user's secret, so that every host can
 * read it.
 */
export type Ending = Readonly<z.infer<typeof endingSchema>>

/** What the record of a new rotation says about its progress. */
export const NO_PROGRESS = {
  direction: 'forward',
  skipped: [],
  written: [],
  reached: [],
  accepted: [],
  downtime: [],
  mfa: [],
  replacing: [],
  quietAt: new Date(0).toISOString(),
  unanswered: [],
  mixed: false,
  awaitsQuiet: false,
  finishing: false,
  held: null,
} as const satisfies Partial<PendingRecord>
