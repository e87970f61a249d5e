import type * as z from 'zod'
import { endingSchema, recordSchema } from '../../src/rotation/record/pending-record.js'

/**
 * Makes the schemas of the store remember their answers, which saves a tenth of a story's time. The
 * store in memory returns the same object at each read, and a forger changes only copies.
 */
export const parseEachValueOnce = (): void => {
  remember(recordSchema)
  remember(endingSchema)
}

const remember = (schema: z.ZodType): void => {
  const parse = schema.safeParse.bind(schema)
  const answers = new WeakMap<object, ReturnType<typeof parse>>()
  const withoutValue = parse(undefined)
  schema.safeParse = (value) => {
    if (value === undefined) return withoutValue
    if (typeof value !== 'object' || value === null) return parse(value)
    const answer = answers.get(value) ?? parse(value)
    answers.set(value, answer)
    return answer
  }
}
