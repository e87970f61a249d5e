import * as z from 'zod'
import { readUserRef, type UserKey } from './hsm-user.js'
import {
  type ClusterId,
  type HsmId,
  isRegionName,
  isRotationId,
  type RegionName,
  type RotationId,
} from './ids.js'
import { plainName } from './text.js'

// The fields of what others can write: records, journals, versions, lock items and signing
// requests. An ID that passes is one word for a shell and for the utilities.

const word = <T extends string>(isValid: (text: string) => boolean) =>
  z.custom<T>((value) => typeof value === 'string' && isValid(value))

/** Whether AWS has such an ID shows when it's asked. */
const idSchema = <T extends string>(prefix: string) => {
  const form = new RegExp(`^${prefix}-[0-9a-zA-Z]{1,40}$`)
  return word<T>((text) => form.test(text))
}

export const clusterIdSchema = idSchema<ClusterId>('cluster')
export const hsmIdSchema = idSchema<HsmId>('hsm')
export const regionSchema = word<RegionName>((text) => text.length <= 64 && isRegionName(text))
export const rotationIdSchema = word<RotationId>(isRotationId)

/** Only as `userKey` writes it, so `admin:NAME` doesn't pass. */
export const userKeySchema = word<UserKey>(
  (text) => /^[A-Z]+:/.test(text) && readUserRef(text) !== null,
)

/** The ID of a run, or of a version that lockstep wrote. A leading `-` would make it a flag. */
export const opaqueIdSchema = z.string().regex(/^[0-9a-z][\w-]{0,63}$/)

/** UTC, ISO 8601, with a year of four digits and at most nanoseconds. */
export const timeSchema = z.iso.datetime().max(30)

/** An account or a host, as `plainName` writes it. */
export const plainNameSchema = z.string().refine((name) => name === plainName(name))

/** A list that is read-only for its readers. */
export const listOf = <Item extends z.ZodType>(item: Item) => z.array(item).readonly()

/**
 * Where the first mismatch is, for example `owner.pid`. Empty if it's the whole, or a key that is
 * too many.
 */
export const invalidField = ({ issues: [issue] }: z.ZodError): string => issue?.path.join('.') ?? ''

/** Whether a label or a version ID that another tool has chosen may be printed in a command. */
export const isPlainId = (text: string): boolean => /^\w[\w-]{0,63}$/.test(text)
