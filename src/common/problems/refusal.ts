import * as z from 'zod'

/** The kinds of policy that can deny a request, in IAM's words. */
export const POLICIES = [
  'identity-based-policy',
  'resource-based-policy',
  'service-control-policy',
  'resource-control-policy',
  'permissions-boundary',
  'session-policy',
  'vpc-endpoint-policy',
  'role-trust-policy',
] as const

/** What a record or a journal keeps of a refusal. Others can write those, so it has only codes. */
export const refusalSchema = z.strictObject({
  why: z.enum([
    'throttled',
    'expired',
    'bad-credentials',
    'not-allowed',
    'explicit-deny',
    'key-denied',
    'key-disabled',
    'key-pending-deletion',
    'key-missing',
    'key-unusable',
    'secret-deleted',
    'name-taken',
  ]),
  policy: z.enum(POLICIES).optional(),
})

/** The cause that AWS gave for an error. The name of the error often doesn't tell it. */
export interface Refusal extends Readonly<z.infer<typeof refusalSchema>> {
  /** The action that was denied, such as `kms:Decrypt`. */
  readonly action?: string
  /** The ARN of the KMS key. It's safe in a command. */
  readonly keyArn?: string
}
