// Lenient schemas for fields in CloudHSM CLI's JSON answers.
import * as z from 'zod'

const digits = z.union([z.number(), z.string().regex(/^\d+$/).transform(Number)])

/** A number. AWS's guide shows plain numbers on one page, and `{"value": …}` on another. */
export const count = z.union([digits, z.object({ value: digits }).transform(({ value }) => value)])

/** Returns a schema for a list that keeps the entries that match `form`, and drops the others. */
export function lenientArray<T>(form: z.ZodType<T>) {
  return z
    .array(form.nullable().catch(null))
    .transform((entries) => entries.filter((entry) => entry !== null))
}

/** Any value as text, for fields that are only compared or shown. A missing value becomes ''. */
export const anyTextSchema = z
  .unknown()
  .optional()
  .transform((value) => {
    if (value === undefined || value === null) return ''
    return typeof value === 'string' ? value : JSON.stringify(value)
  })
