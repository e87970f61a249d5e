import * as z from 'zod'
import { ownerSchema as owner } from '../owner.js'
import {
  clusterIdSchema,
  hsmIdSchema,
  listOf,
  regionSchema,
  rotationIdSchema,
  timeSchema,
  userKeySchema as user,
} from '../schemas.js'
import { STAGES } from '../stages.js'
import type { AwsFailure } from './aws-failure.js'
import type { NetworkFacts } from './host.js'
import { refusalSchema } from './refusal.js'

// The problems that records and journals keep. They are schemas, because others can write those.

/** The hooks, by the names of their flags. */
export const HOOKS = ['before-change', 'after-change'] as const

export const whereSchema = z.strictObject({
  region: regionSchema,
  clusterId: clusterIdSchema,
  hsmIds: listOf(hsmIdSchema),
})

const of = <const Code extends string, Facts extends z.ZodRawShape>(
  codes: readonly Code[],
  facts: Facts,
) => z.strictObject({ code: z.enum(codes), ...facts })

const at = <const Code extends string, Facts extends z.ZodRawShape>(
  codes: readonly Code[],
  facts: Facts,
) => of(codes, { where: whereSchema, ...facts })

/**
 * Words of AWS, a utility or a signer. They are shown, but are never part of a command. A record
 * has none.
 */
const text = z.string()
/** Only a running process has it, since its facts become commands. A journal has it as `detail`. */
const failure = z.custom<AwsFailure>(() => false).optional()
/** Only a running process has it, since it's about this host, and advises a firewall rule. */
const network = z.custom<NetworkFacts>(() => false).optional()
/** It takes the place of `failure` in a record and a journal. */
const refusal = refusalSchema.optional()
const name = z.string().regex(/^\w{1,31}$/)
const count = z.int().min(0)
/** In the preflight of a start: whether the store has a current password of the user. */
const stored = z.boolean().optional()

/**
 * A target can't be used. `skip` continues without it. `where.hsmIds` is empty if only the
 * cluster can be named.
 */
const TARGET_PROBLEMS = [
  at(['REGION_NOT_RESPONDING'], { detail: text, failure, refusal }),
  at(['HSM_UNREACHABLE', 'HSM_NOT_RESPONDING', 'HSM_BUSY', 'HSMS_CHANGED', 'ROUTE_NOT_CONFIRMED'], {
    detail: text,
    network,
    /** The port was open, and the utility was disconnected at its start. */
    wasTurnedAway: z.boolean().optional(),
  }),
  at(['COPY_NOT_RESPONDING'], { failure, refusal }),
  at(['CLUSTER_NOT_FOUND'], {}),
  /** `state` is AWS's word, or `without HSMs`. */
  at(['CLUSTER_NOT_ACTIVE', 'HSM_NOT_ACTIVE'], { state: text }),
  at(['UTILITY_FAILED'], { detail: text, transcript: text }),
] as const

const ADMIN_PROBLEMS = [
  at(['ADMIN_NOT_FOUND', 'ADMIN_NEEDS_MFA'], { admin: name }),
  /** `at` is the time of an earlier run's failed login, or null if this run made it. */
  at(['ADMIN_LOGIN_FAILED'], { admin: name, at: timeSchema.nullable() }),
  /**
   * `failures` includes `unanswered` logins, which may have failed. A limit of `failures + 3`
   * allows one more.
   */
  at(['LOCKOUT_RISK'], { user, isAdmin: z.boolean(), failures: count, unanswered: count, stored }),
  at(['QUORUM_REQUIRED'], { needed: count, approvers: listOf(text) }),
  /** `admin` is the other one, whose token it is. */
  at(['TOKEN_IN_USE'], { admin: name.nullable(), detail: text }),
  at(['NOT_APPROVED'], { detail: text }),
] as const

/** `owner` and `shareWith` are names of crypto users. */
const unsharedKeySchema = z.strictObject({
  reference: text,
  label: text,
  owner: text,
  shareWith: text,
})

/** Only with `alternate`, or with a secret that was used that way. */
const ALTERNATE_PROBLEMS = [
  /** Only the run that compared the keys has them. */
  at(['KEYS_NOT_SHARED'], { keys: listOf(unsharedKeySchema), count }),
  /** The store's current password was accepted in preflight, and isn't any more. */
  at(['USER_IN_USE_REFUSED'], { user }),
  /** `inUse` isn't one of the rotation's users, or the secret of `user` isn't the rotation's. */
  of(['OTHER_USER_IN_USE'], { user, inUse: user, standby: user.optional() }),
] as const

const USER_PROBLEMS = [
  of(['USER_NOT_FOUND'], { user, similar: listOf(text) }),
  of(['USER_NOT_ROTATABLE'], { user, reason: z.enum(['admin', 'service', 'kms', 'quorum-key']) }),
  at(['USER_MISSING', 'USER_NEEDS_MFA', 'USER_LOGGED_IN', 'NOT_VERIFIED'], { user }),
  at(['USER_INCONSISTENT'], { user, attributes: listOf(text) }),
  at(['USER_LOCKED'], { user, isAdmin: z.boolean(), stored }),
  /**
   * `typed`: it isn't the store's.
   * `at` is the time of an earlier run's failed login, or null if this run made it.
   */
  at(['OLD_PASSWORD_REFUSED'], {
    user,
    typed: z.boolean(),
    stored,
    at: timeSchema.nullable(),
  }),
  at(['CHANGE_FAILED'], { user, detail: text }),
] as const

/** The store doesn't have what the rotation needs, or has what it can't use. */
const RECORD_PROBLEMS = [
  /** A start needs `currentPasswords`, or `noRollback` unless two users alternate. */
  of(['OLD_PASSWORD_UNKNOWN'], { user, alternate: z.boolean().optional() }),
  of(['NEW_PASSWORD_MISSING'], { user }),
  /**
   * `version` is `current` or the ID that `newPasswords` names, or `old` or `new` during a
   * rotation.
   */
  of(['PASSWORD_NOT_IN_STORE'], { user, version: text }),
  /** A repair was given a password for an empty store, and no login with it succeeded. */
  of(['PASSWORD_NOT_ACCEPTED'], {
    user,
    login: z.enum(['refused', 'refused-earlier', 'impossible']),
    /** One of the clusters that were tried. A repair leaves those alone that aren't running. */
    clusterId: clusterIdSchema,
  }),
  /** A repair was given a password, but the store has another. */
  of(['STORE_HAS_OTHER_PASSWORD'], { user }),
  /** No HSM can have it as a password, so it's never typed. */
  of(['STORED_PASSWORD_INVALID'], {
    user,
    label: z.enum(['pending', 'current', 'previous']),
    /** A new rotation needs no old password, unless two users alternate. */
    canDoWithout: z.boolean().optional(),
  }),
  /** Another tool has written a password to the store, and only some targets accept it. */
  of(['CLAIM_PARTLY_ACCEPTED'], {
    user,
    accepted: listOf(whereSchema),
    refused: listOf(whereSchema),
    /** The targets that don't have the user. */
    missing: listOf(whereSchema),
    alternate: z.boolean(),
  }),
  /** Another tool has moved applications to the user that a switch would change. */
  of(['CLAIM_NAMES_STANDBY'], { user }),
  of(['STORE_OF_OTHER_CLUSTERS'], { user, clusters: listOf(clusterIdSchema) }),
  /** The secret has no room for a rotation and its rollback before `until`. */
  of(['STORE_FULL'], { user, until: timeSchema }),
  /** `rotationId` is null if another tool added the pending version. */
  of(['ROTATION_IN_PROGRESS'], {
    rotationId: rotationIdSchema.nullable(),
    user,
    isRepair: z.literal(true).optional(),
  }),
  /** The store has neither the pending record nor a note of how the rotation ended. */
  of(['RECORD_MISSING'], {}),
  /** `field` is the first one that doesn't pass, or empty. */
  of(['RECORD_DAMAGED'], { user, field: text }),
  /**
   * The users and clusters that only the record has, and whether only it or the settings have
   * `alternate`.
   */
  of(['RECORD_DOES_NOT_FIT'], { extra: listOf(text), alternation: z.boolean() }),
  /** The settings don't say what may change, and no person was there to ask. */
  of(['SCOPE_NOT_CONFIRMED'], { users: listOf(user), clusters: listOf(text) }),
  /**
   * The store says that these clusters may not have the current passwords. The first is behind for
   * `user`.
   */
  of(['CLUSTERS_BEHIND'], { clusters: listOf(clusterIdSchema), user: user.optional() }),
] as const

const RUN_PROBLEMS = [
  of(['CLONE_NOT_LISTED'], { clones: listOf(whereSchema) }),
  of(['BAD_SKIP'], { value: text.nullable(), known: listOf(text) }),
  of(['EVERYTHING_SKIPPED', 'CONFIRMATION_REQUIRED', 'DECLINED', 'INTERRUPTED', 'NO_ROTATION'], {}),
  /** A resume with `newPasswords` is too late, or the rotation doesn't set a new password. */
  of(['CANNOT_REPLACE_PASSWORD'], {}),
  of(['OWNER_MAY_BE_RUNNING', 'KILLED'], { owner }),
  of(['TAKEN_OVER'], { owner: owner.nullable() }),
  of(['PAUSE_REQUESTED'], { before: z.enum(STAGES) }),
  /** `isMissing`: it failed in an earlier run, and this one has no such hook. */
  of(['HOOK_FAILED'], {
    hook: z.enum(HOOKS),
    detail: text,
    isMissing: z.literal(true).optional(),
  }),
  /** The old password isn't known, and something was written. */
  of(['CANNOT_ROLL_BACK'], {}),
  /**
   * `versions` has the old password of each user, as far as the store knows them. `lastSwitch` can
   * be rolled back.
   */
  of(['ROLLBACK_TOO_LATE'], {
    versions: z.record(z.string(), text),
    lastSwitch: rotationIdSchema.optional(),
  }),
  /** The rotation has ended, and `skipped` HSMs may have another password. */
  of(['HSMS_SKIPPED'], {}),
  /** The rotation has ended, and the secret in these Regions didn't serve the current password. */
  of(['COPY_OUTDATED'], { regions: listOf(regionSchema) }),
  of(['JOURNAL_MODIFIED'], {}),
] as const

/**
 * What is kept of any other problem that stopped a run: its code, and in a journal the message that
 * the run showed. No run stops with it.
 */
const externalProblemSchema = of(['EXTERNAL'], {
  cause: z.strictObject({ code: z.string().regex(/^[A-Z_]{1,40}$/), message: text }),
  refusal,
})

/** A problem that was read from a record or a journal. */
export const problemSchema = z.discriminatedUnion('code', [
  ...TARGET_PROBLEMS,
  ...ADMIN_PROBLEMS,
  ...ALTERNATE_PROBLEMS,
  ...USER_PROBLEMS,
  ...RECORD_PROBLEMS,
  ...RUN_PROBLEMS,
  externalProblemSchema,
])

type OneOf<Schemas extends readonly z.ZodType[]> = Readonly<z.infer<Schemas[number]>>

export type TargetProblem = OneOf<typeof TARGET_PROBLEMS>
export type AdminProblem = OneOf<typeof ADMIN_PROBLEMS>
export type AlternateProblem = OneOf<typeof ALTERNATE_PROBLEMS>
export type UserProblem = OneOf<typeof USER_PROBLEMS>
export type RecordProblem = OneOf<typeof RECORD_PROBLEMS>
export type RunProblem = OneOf<[...typeof RUN_PROBLEMS, typeof externalProblemSchema]>
export type UnsharedKey = Readonly<z.infer<typeof unsharedKeySchema>>

/** A problem that a journal can keep with its facts. */
export type RotationProblem = Readonly<z.infer<typeof problemSchema>>
