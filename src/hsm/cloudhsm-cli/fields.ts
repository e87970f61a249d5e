// Lenient schemas for fields in CloudHSM CLI's JSON answers.
import * as z from 'zod'

const numberSchema = z.union([z.number(), z.string().regex(/^\d+$/).transform(Number)])

/**
 * The schema of a count. AWS's guide shows plain numbers on one page, and `{"value": …}` on
 * another.
 */
export const countSchema = z.union([
  numberSchema,
  z.object({ value: numberSchema }).transform(({ value }) => value),
])

/**
 * Returns a schema for a list that keeps the entries that match `entrySchema`, and drops the
 * others.
 */
export function lenientArray<T>(entrySchema: z.ZodType<T>) {
  return z
    .array(entrySchema.nullable().catch(null))
    .transform((entries) => entries.filter((entry) => entry !== null))
}

/**
 * A schema that turns any value into text, for fields that are only compared or shown. A missing
 * value becomes ''.
 */
export const anyTextSchema = z
  .unknown()
  .optional()
  .transform((value) => {
    if (value === undefined || value === null) return ''
    return typeof value === 'string' ? value : JSON.stringify(value)
  })
