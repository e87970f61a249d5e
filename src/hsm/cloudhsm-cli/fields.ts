import * as z from 'zod'

const digits = z.union([z.number(), z.string().regex(/^\d+$/).transform(Number)])

/** Reads a number. One page of AWS's guide prints them plain, another with objects around them. */
export const count = z.union([digits, z.object({ value: digits }).transform(({ value }) => value)])

/** Reads the entries of a list that have this form, and leaves the others out. */
export function entriesLike<T>(form: z.ZodType<T>) {
  return z
    .array(form.nullable().catch(null))
    .transform((entries) => entries.filter((entry) => entry !== null))
}

/** Reads a value that is only compared or shown, in whatever shape. A missing one is empty. */
export const anyText = z
  .unknown()
  .optional()
  .transform((value) => {
    if (value === undefined || value === null) return ''
    return typeof value === 'string' ? value : JSON.stringify(value)
  })
