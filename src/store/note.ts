import * as z from 'zod'
import { listOf, plainNameSchema, regionSchema, timeSchema } from '../common/schemas.js'

/** A KMS key's ID, ARN or alias. It gets into commands that are printed. */
export const KMS_KEY = /^[\w:/-]{1,2048}$/

/** Others can write a note, so it comes in only through this schema. */
export const noteSchema = z.strictObject({
  /** The highest wins. Its limit grows with time, so even a forged note can be superseded. */
  counter: z
    .int()
    .min(1)
    .refine((counter) => counter < Date.now()),
  /** It's null for a store that has no Regions. */
  primary: regionSchema.nullable(),
  lost: listOf(regionSchema),
  /** A run that is killed after it has removed a replica leaves no other trace of it. */
  replicas: listOf(
    z.strictObject({ region: regionSchema, kmsKeyId: z.string().regex(KMS_KEY).nullable() }),
  ),
  at: timeSchema,
  user: plainNameSchema,
  host: plainNameSchema,
})

/** What the last failover or failback has left in a secret. It's superseded, but never removed. */
export type Note = Readonly<z.infer<typeof noteSchema>>

/** Sorts notes by rank. If two sides have failed over without each other, the later one is higher. */
export const compareNotes = (first: Note, second: Note): number =>
  first.counter - second.counter || Date.parse(first.at) - Date.parse(second.at)
