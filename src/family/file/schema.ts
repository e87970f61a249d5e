import * as z from 'zod'
import { SETTINGS } from '../settings.js'

/** What a family may be called. */
export const FAMILY_NAME = /^[\w-]+$/

/**
 * The shape of `lockstep.yaml`. `parseSettings` checks the values.
 * @param describe gives the text that an editor shows for a key
 */
export const familiesSchema = (describe: (key: string) => string = String) => {
  const shape = Object.fromEntries(
    Object.values(SETTINGS).map(({ key, schema }) => [
      key,
      schema.describe(describe(key)).optional(),
    ]),
  )
  const source = SETTINGS.source.schema.describe(describe('source'))
  const family = z.strictObject({ ...shape, source })
  return z.strictObject({
    version: z.literal(1),
    defaults: z.strictObject(shape).optional().describe(describe('defaults')),
    families: z.record(z.string().regex(FAMILY_NAME), family).describe(describe('families')),
  })
}
