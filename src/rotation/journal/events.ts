import * as z from 'zod'
import { ownerSchema } from '../../common/owner.js'
import type { Problem } from '../../common/problems/problem.js'
import { HOOKS, problemSchema, whereSchema } from '../../common/problems/rotation.js'
import { type Describe, withoutCommands } from '../../common/recorded-problems.js'
import {
  clusterIdSchema,
  listOf,
  regionSchema,
  timeSchema,
  userKeySchema,
} from '../../common/schemas.js'
import { STAGES } from '../../common/stages.js'
import { writeCommandSchema } from '../../hsm/write-command.js'
import { knownClusterSchema, OUTCOMES, recordSchema } from '../record/pending-record.js'
import { groupSchema, planSchema } from '../record/plan.js'

// What can write the state folder can write these, so the lines of a journal come in only through
// `entrySchema`.

const stepSchema = z.enum(['preflight', 'store', ...STAGES, 'keys', 'rollback', 'confirm'])
export type RotationStep = z.infer<typeof stepSchema>

const passwordSchema = z.enum(['new', 'old'])

/** In a repair, the store's current password is `new`. */
export type WhichPassword = z.infer<typeof passwordSchema>

/**
 * Words of the operator, AWS, a utility or a signer. They are shown, but are never a setting or
 * part of a command.
 */
const text = z.string()
const count = z.int().min(0)

/** An `AwsLocation`. */
const location = {
  account: text.nullable(),
  profile: text.nullable(),
  roleArn: text.nullable(),
  region: text,
  isSimulator: z.boolean(),
}

const invocationSchema = z.strictObject({
  /** The version of lockstep. */
  version: text,
  store: text,
  admins: listOf(text),
  /** ARNs of the AWS identities. */
  identities: listOf(text),
  locations: z.strictObject({
    clusters: listOf(z.strictObject({ ...location, clusterId: text })),
    store: z.strictObject(location).nullable(),
    lock: z.strictObject({ ...location, table: text }).nullable(),
  }),
  /** Which hooks the run had. Their commands may contain tokens, so they aren't recorded. */
  hooks: listOf(z.enum(HOOKS)),
  reason: text.nullable(),
  ticket: text.nullable(),
})

/** How a command was called, for reports. It has no flags, no commands and no secrets. */
export type Invocation = Readonly<z.infer<typeof invocationSchema>>

/** An `Answer`. */
const answerSchema = z.discriminatedUnion('kind', [
  z.strictObject({ kind: z.literal('done') }),
  z.strictObject({ kind: z.literal('refused'), reason: z.string().regex(/^[a-z-]{1,40}$/), text }),
  z.strictObject({ kind: z.enum(['failed', 'unknown']), text }),
])

const problem: z.ZodType<Problem> = problemSchema.transform((read) => withoutCommands(read))
const user = userKeySchema
const where = whereSchema
const writeOperations = ['set-password', 'create-user', 'replicate'] as const

const event = <const Type extends string, Facts extends z.ZodRawShape>(type: Type, facts: Facts) =>
  z.strictObject({ type: z.literal(type), ...facts })

const eventSchema = z.discriminatedUnion('type', [
  /**
   * The first event of each run. `record` is the one that it found in the store, or is about to
   * write.
   */
  event('run', {
    command: z.enum(['start', 'repair', 'resume', 'rollback']),
    owner: ownerSchema,
    invocation: invocationSchema,
    record: recordSchema,
  }),
  event('plan', { plan: planSchema }),
  /** The run wrote the pending record. The first time, it became the owner. */
  event('record', { record: recordSchema }),
  /** AWS's list of HSMs, and the order of work. Repeated when either changes. */
  event('targets', { clusters: listOf(knownClusterSchema), groups: listOf(groupSchema) }),
  event('step', { step: stepSchema }),
  /** A target answered, and listed its users. */
  event('listed', { where, missing: listOf(user), locked: listOf(user) }),
  /** One target has a problem. The others continue. */
  event('problem', { problem }),
  /** On disk before the command is sent. */
  event('write', {
    user,
    where,
    password: passwordSchema,
    operation: z.enum(writeOperations),
    command: writeCommandSchema,
    from: where.optional(),
  }),
  event('answer', { user, where, answer: answerSchema }),
  event('login', {
    user,
    where,
    password: z.enum([...passwordSchema.options, 'admin']),
    result: z.enum(['accepted', 'refused', 'unknown']),
    /**
     * No write of this run has reached every HSM of the target. So the login speaks only for the
     * cluster.
     */
    insteadOfWrite: z.literal(true).optional(),
  }),
  /** Both alternating users see the same private and secret token keys. */
  event('keys', { where, count }),
  /**
   * `user` names the secret. `replaced`: a new pending password replaced an earlier one.
   * `reverting` and `reverted`: before and after the previous version becomes current again.
   */
  event('store', {
    user,
    action: z.enum(['stored', 'replaced', 'promoted', 'reverting', 'reverted']),
  }),
  /**
   * A Region's copy of the secret of `user` was asked for a password. `stored`: before the first
   * change. `current`: for AWSCURRENT at the end.
   */
  event('copy', {
    user,
    region: regionSchema,
    label: z.enum(['stored', 'current']),
    hasPassword: z.boolean(),
    hasFailed: z.boolean(),
  }),
  event('hook', { hook: z.enum(HOOKS), error: text.nullable() }),
  /** The run waits. */
  event('wait', {
    reason: z.enum(['confirmation', 'bake-time', 'drain', 'replica']),
    until: timeSchema,
  }),
  /** This and the next two are the `ApprovalEvent`s. */
  event('signing-requested', {
    request: count,
    kind: z.enum(['quorum', 'mfa']),
    operation: z.enum(['login', ...writeOperations]),
    user,
    where,
    signers: listOf(text),
    needed: count,
    folders: listOf(text),
    code: text,
    expiresAt: timeSchema,
  }),
  event('signed', { request: count, by: text }),
  event('signature-rejected', { request: count, by: text, detail: text }),
  /**
   * What is behind at the end, also from earlier rotations. There is no such event if nothing is.
   */
  event('behind', {
    behind: listOf(
      z.strictObject({ clusterId: clusterIdSchema, user, since: timeSchema.nullable() }),
    ),
  }),
  /** The work is done, though the record may still be there. */
  event('finished', { outcome: z.enum(OUTCOMES) }),
  /** The last event of a run that wasn't killed. The first problem is the one to show. */
  event('stopped', { problems: listOf(problem) }),
])

/** What a run does and sees. Each event is one line of the journal. */
export type RotationEvent = Readonly<z.infer<typeof eventSchema>>

/** The events of some types. */
export type EventOf<Type extends RotationEvent['type']> = Extract<RotationEvent, { type: Type }>

/**
 * The time of an entry becomes that of a file in an evidence bundle, and `tar` has no room for
 * others.
 */
const isPlausible = (at: string): boolean => at >= '1970' && at < '2200'

export const entrySchema = z.strictObject({
  at: timeSchema.refine(isPlausible),
  event: eventSchema,
})

/** An event and its time in UTC, ISO 8601. */
export interface Entry {
  readonly at: string
  readonly event: RotationEvent
}

/**
 * An event as journals and listeners get it: its problems have no advice, and nothing that would
 * become a command.
 */
export const asRecorded = (original: RotationEvent, describe?: Describe): RotationEvent => {
  if (original.type === 'problem')
    return { ...original, problem: withoutCommands(original.problem, describe) }
  if (original.type === 'stopped')
    return {
      ...original,
      problems: original.problems.map((stop) => withoutCommands(stop, describe)),
    }
  return original
}
