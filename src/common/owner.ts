import * as z from 'zod'
import { opaqueIdSchema, plainNameSchema, timeSchema } from './schemas.js'

/** The longest time that a run may wait for the answer to a command. */
export const MAX_RESPONSE_TIMEOUT_MS = 3_600_000

export const ownerSchema = z.strictObject({
  runId: opaqueIdSchema,
  user: plainNameSchema,
  host: plainNameSchema,
  pid: z.int().min(0),
  since: timeSchema,
  responseTimeoutMs: z.int().min(0).max(MAX_RESPONSE_TIMEOUT_MS),
})

/** One run of `start`, `repair`, `resume` or `rollback`. */
export type Owner = Readonly<z.infer<typeof ownerSchema>>
