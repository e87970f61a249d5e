import * as z from 'zod'

/**
 * This is AWS's command for a write, as it was typed, without the options and names that follow it.
 * Only `syncUser` keeps its arguments: the user's ID, and the destination's server ID in that
 * session. It has no room for a password.
 */
export const writeCommandSchema = z.union([
  z.enum([
    'user change-password',
    'user change-mfa',
    'user create',
    'user replicate',
    'changePswd',
    'createUser',
  ]),
  z.templateLiteral(['syncUser ', z.int(), ' ', z.int()]),
])

/** For example `user change-password` or `syncUser 6 1`. */
export type WriteCommand = z.infer<typeof writeCommandSchema>
