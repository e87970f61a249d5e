import * as z from 'zod'
import { timeSchema, uuidSchema } from '../common/schemas.js'

/** The longest time that a run may wait for the answer to a command. */
export const MAX_RESPONSE_TIMEOUT_MS = 3_600_000

/** The name of an account or a host as a record has it: short, and without what a shell or a terminal acts on. */
export const plainName = (name: string): string => name.replace(/[^\w .@-]/g, '_').slice(0, 64)

export const plainNameSchema = z.string().refine((name) => name === plainName(name))

export const ownerSchema = z.strictObject({
  runId: uuidSchema,
  user: plainNameSchema,
  host: plainNameSchema,
  pid: z.int().min(0),
  since: timeSchema,
  responseTimeoutMs: z.int().min(0).max(MAX_RESPONSE_TIMEOUT_MS),
})

/** One run of `start`, `resume` or `rollback`. */
export type Owner = Readonly<z.infer<typeof ownerSchema>>
