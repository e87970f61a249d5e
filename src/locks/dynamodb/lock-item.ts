import type { AttributeValue } from '@aws-sdk/client-dynamodb'
import * as z from 'zod'
import { parseJson } from '../../common/errors.js'
import type { ClusterId } from '../../common/ids.js'
import type { LockHolder } from '../../common/problems/locks.js'
import { plainNameSchema, rotationIdSchema, timeSchema } from '../../common/schemas.js'
import type { ProcessIdentity } from '../../host/process-identity.js'
import { type Failures, failuresSchema } from '../failed-logins/failures.js'

/** An item as DynamoDB has it. Any account that may write the table can put anything there. */
export type RawItem = Record<string, AttributeValue>

export interface SharedHolder extends LockHolder, ProcessIdentity {
  /** A process ID has a meaning only within it. Null if the system doesn't say. */
  readonly pidNamespace: string | null
  /** Identifies one attempt to take the lock, in case its response is lost. */
  readonly claim: string
  readonly heartbeatMs: number
}

/**
 * One cluster's item. It stays when the lock is released, so that the fencing token never
 * decreases.
 */
export interface LockItem {
  readonly clusterId: ClusterId
  /** Null if the lock is free. */
  readonly holder: SharedHolder | null
  /** The fencing token: how often the lock was taken. */
  readonly fence: number
  /** How often the current holder has renewed it. */
  readonly renewals: number
  /** Milliseconds since 1970, by the holder's clock. */
  readonly leaseUntil: number
  /** The lease of a check. Its values are only compared, so any will do. */
  readonly check: { readonly id: AttributeValue; readonly renewal: string } | null
  /** The counts by `failureKey`, and the JSON that has them. Null if no login was ever counted. */
  readonly failedLogins: {
    readonly text: string
    readonly counts: Readonly<Record<string, Failures>>
  } | null
}

/** An item that lockstep can't have written. */
export interface DamagedItem {
  readonly clusterId: ClusterId
  /** The names of the attributes that are wrong or missing. */
  readonly damaged: readonly string[]
  readonly raw: RawItem
}

const HOUR_MS = 3_600_000
/** A lease lasts little more than an hour. The rest is for clocks that differ. */
const LONGEST_LEASE_MS = 24 * HOUR_MS
/** Source: `man 5 proc`, `pid_max`. */
const LARGEST_PID = 2 ** 22

const neverShown = z.string().max(64)

const holderSchema = z.strictObject({
  rotationId: rotationIdSchema.nullable(),
  user: plainNameSchema,
  host: plainNameSchema,
  pid: z.int().min(1).max(LARGEST_PID),
  since: timeSchema,
  bootId: neverShown.nullable(),
  startTicks: neverShown.nullable(),
  pidNamespace: neverShown.nullable(),
  claim: neverShown,
  heartbeatMs: z.int().min(0).max(HOUR_MS),
})

const wholeNumber = z.object({ N: z.string().regex(/^\d{1,15}$/) }).transform(({ N }) => Number(N))

const json = z.object({ S: z.string() }).transform(({ S }) => ({ text: S, value: parseJson(S) }))

const ATTRIBUTES = {
  holder: json.transform(({ value }) => value).pipe(holderSchema),
  fence: wholeNumber,
  renewals: wholeNumber,
  leaseUntil: wholeNumber.refine((time) => time < Date.now() + LONGEST_LEASE_MS),
  failedLogins: json.pipe(
    z.object({ text: z.string(), value: z.record(z.string().max(200), failuresSchema) }),
  ),
}

const freeSchema = z.object(ATTRIBUTES).partial()
const heldSchema = z.object(ATTRIBUTES).partial({ failedLogins: true })

/** Checks an item. Attributes that lockstep doesn't know are never read, and stay as they are. */
export const parseItem = (clusterId: ClusterId, raw: RawItem): LockItem | DamagedItem => {
  const { data, error } = ('holder' in raw ? heldSchema : freeSchema).safeParse(raw)
  if (error !== undefined) {
    const damaged = Object.keys(ATTRIBUTES).filter((name) =>
      error.issues.some(({ path }) => path[0] === name),
    )
    return { clusterId, damaged, raw }
  }
  const { holder = null, fence = 0, renewals = 0, leaseUntil = 0, failedLogins } = data
  const counted =
    failedLogins === undefined ? null : { text: failedLogins.text, counts: failedLogins.value }
  const { checkId: id, checkRenewal = null } = raw
  const check = id === undefined ? null : { id, renewal: JSON.stringify(checkRenewal) }
  return { clusterId, holder, fence, renewals, leaseUntil, check, failedLogins: counted }
}
