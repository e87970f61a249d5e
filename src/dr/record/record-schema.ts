// The record of one outage or drill, as `--json` prints it and `--out` stores it. It contains no
// password. Times are UTC, ISO 8601.

import * as z from 'zod'
import { findNewerFormat } from '../../core/text/json.js'

/**
 * The format that this release writes. Any change to the schema must raise this number, and
 * `parseRecord` must go on reading the earlier formats. See CONTRIBUTING.md. Codes, topics, results
 * and types of entries are any text, so that a new one needs no new format.
 */
export const RECORD_FORMAT = 1

const time = z.iso.datetime()
/**
 * The schema of a run's outcome. A run is `unfinished` while it's in progress, and stays so if it's
 * killed.
 */
export const recordedOutcome = z.enum([
  'unfinished',
  'done',
  'up-to-date',
  'partial',
  'paused',
  'failed',
  'declined',
  'planned',
])

/** A `Step`, whose command is text. */
const printedStepSchema = z.strictObject({
  instruction: z.string(),
  command: z.string().optional(),
})
const remedySchema = printedStepSchema
  .extend({ alternative: printedStepSchema.optional() })
  .nullable()

const errorSchema = z.strictObject({
  code: z.string(),
  message: z.string(),
  remedy: remedySchema,
})

const findingSchema = z.strictObject({
  code: z.string(),
  severity: z.enum(['error', 'unknown', 'note']),
  region: z.string().nullable(),
  message: z.string(),
  remedy: remedySchema,
  /** See `Finding.topic`. */
  topic: z.string().optional(),
})

/** A `RecoveredRegion`, with its durations. */
const regionSchema = z.strictObject({
  region: z.string(),
  works: z.boolean().nullable(),
  hsms: z.number().nullable(),
  /** Whether the Region was cold when the command began. */
  wasCold: z.boolean(),
  keys: z.number().nullable(),
  workedAt: time.nullable(),
  /**
   * From the start of the record's first run until `workedAt`: the HSMs' part of the recovery time
   * (RTO).
   */
  secondsUntilWorking: z.number().nullable(),
  backupAt: time.nullable(),
  /** From `backupAt` until that same start. A cold Region's recovery point (RPO) may be older. */
  backupAgeSeconds: z.number().nullable(),
})

/** A `SyncedKey`: one that the cluster `to` lacked, and what the failback has done about that. */
const keySchema = z.strictObject({
  label: z.string(),
  reference: z.string(),
  to: z.string(),
  result: z.string(),
})

const familySchema = z.strictObject({
  family: z.string(),
  outcome: recordedOutcome,
  error: errorSchema.nullable(),
  lost: z.array(z.string()),
  /** The lost Regions that a failback has given up instead of bringing them back. */
  givenUp: z.array(z.string()).default([]),
  /** The kind of change that the command has found unfinished, such as `rotate`. */
  interrupted: z.string().nullable(),
  /** Whether a failback has ended the outage, or has found none. */
  isOver: z.boolean(),
  keys: z.array(keySchema),
  /** Each Region's result. Empty if the command ended before it knew anything about the Regions. */
  regions: z.array(regionSchema),
  /** The findings. Notes with the code `NOT_CHECKED` say what the run didn't verify. */
  findings: z.array(findingSchema),
  next: remedySchema,
})

const timelineEntrySchema = z.strictObject({
  at: time,
  /** The family's name, or null for an entry that concerns all families. */
  family: z.string().nullable(),
  /** The type of an event, or of another entry, such as `plan-confirmed`. */
  type: z.string(),
  text: z.string(),
})

const runSchema = z.strictObject({
  /**
   * `outcome` and `error` are those of the family that fared worst. But if one family has
   * changed, another's `failed` or `declined` makes the run `partial`.
   */
  outcome: recordedOutcome,
  error: errorSchema.nullable(),
  /** The ARNs of the caller, and then of the roles that it assumed. Empty if STS didn't answer. */
  by: z.array(z.string()),
  /** The accounts in which the command acted. */
  accounts: z.array(z.string()),
  simulated: z.boolean(),
  command: z.enum(['failover', 'failback']),
  reason: z.string().nullable(),
  skipped: z.array(z.string()),
  dryRun: z.boolean(),
  host: z.string(),
  startedAt: time,
  endedAt: time,
  timeline: z.array(timelineEntrySchema),
  /** The clusters of its families that aren't skipped or lost. */
  clusters: z.array(z.strictObject({ region: z.string(), clusterId: z.string() })),
  families: z.array(familySchema).min(1),
})

/** The record as it's stored. docs/formats/ has the same as a JSON schema. */
export const recordSchema = z.strictObject({
  format: z.literal(RECORD_FORMAT),
  ...runSchema.shape,
  /**
   * For each cluster, AWS's command that shows its HSMs' own audit log for the time of all runs.
   */
  auditLog: z.array(z.string()),
  /** The runs that were already in the file, oldest first. */
  earlier: z.array(runSchema),
})

/**
 * The record of one outage or drill: the latest run, and the runs that were already in the file.
 */
export type IncidentRecord = z.output<typeof recordSchema>

/** One run of a command. */
export type RunRecord = z.output<typeof runSchema>

/** One line of a run's timeline. */
export type TimelineEntry = z.output<typeof timelineEntrySchema>

/** One family's result in one run. */
export type FamilyRecord = z.output<typeof familySchema>

/** One Region's result in one run. */
export type RegionRecord = z.output<typeof regionSchema>

/**
 * Validates a stored record.
 * @returns the record, or what is wrong with it, in words that follow the file's name
 */
export function parseRecord(json: object): IncidentRecord | string {
  if (findNewerFormat(RECORD_FORMAT, json) !== null)
    return "is the record of a newer lockstep, which this one can't add to"
  return recordSchema.safeParse(json).data ?? 'is a damaged record'
}
