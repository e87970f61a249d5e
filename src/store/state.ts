import * as z from 'zod'
import { clusterIdSchema, listOf, timeSchema, userKeySchema } from '../common/schemas.js'
import { Secret } from '../common/secret.js'
import { noteSchema } from './note.js'
import type { SecretState } from './store.js'

// How every kind of store writes down the state of a secret.

const passwordSchema = z.string().transform((text) => new Secret(text))

const keptSchema = listOf(
  z.strictObject({
    clusterId: clusterIdSchema,
    user: userKeySchema,
    since: timeSchema,
    passwords: listOf(passwordSchema.nullable()),
  }),
)

const stateSchema = z.strictObject({
  versionId: z.string(),
  kept: keptSchema.nullable(),
  history: listOf(
    z.strictObject({ password: passwordSchema, since: timeSchema.nullable() }),
  ).exactOptional(),
  ending: z.unknown(),
  note: z.unknown().optional(),
})

/** A value for `JSON.stringify` that contains the passwords. */
export const revealState = ({ versionId, kept, history, ending, note }: SecretState): object => ({
  versionId,
  kept:
    kept?.map((row) => ({
      ...row,
      passwords: row.passwords.map((known) => known?.reveal() ?? null),
    })) ?? null,
  ...(history && {
    history: history.map(({ password, since }) => ({ password: password.reveal(), since })),
  }),
  ending,
  note,
})

/**
 * The inverse of `revealState`. Whatever else is found in its place is a state that can't be read.
 */
export const parseState = (versionId: string, json: unknown): SecretState => {
  const { data } = stateSchema.safeParse(json)
  // A copy of an earlier state would hide what has fallen behind since.
  if (data?.versionId !== versionId) return { versionId, kept: null, ending: null }
  // A damaged note must not cost the passwords.
  const { note: unchecked, ...state } = data
  const note = noteSchema.safeParse(unchecked).data
  return note === undefined ? state : { ...state, note }
}
