// Decides what a policy allows, with as much of IAM's logic as the Terraform module's policies use.

/** A statement of an IAM policy. */
export interface Statement {
  readonly Sid?: string
  readonly Effect: 'Allow' | 'Deny'
  readonly Action?: string | string[]
  readonly NotAction?: string | string[]
  readonly Resource?: string | string[]
  readonly Principal?: { AWS?: string | string[]; Service?: string }
  readonly Condition?: Record<string, Record<string, string | string[]>>
}

/** What IAM decides on, such as `sns:Publish` and a topic's ARN. */
export interface Access {
  readonly action: string
  readonly resource: string
}

/** Tells whether a trust policy allows a role an action, such as `sts:AssumeRole`. */
export function trusts(policy: readonly Statement[], roleArn: string, action: string): boolean {
  const account = roleArn.replace(/role\/.*/, 'root')
  const effects = policy
    .filter(
      ({ Action = [], Principal, Condition }) =>
        matches(Action, action) &&
        matches(Principal?.AWS ?? [], account) &&
        matches(Condition?.['ArnLike']?.['aws:PrincipalArn'] ?? '*', roleArn),
    )
    .map(({ Effect }) => Effect)
  return effects.includes('Allow') && !effects.includes('Deny')
}

/**
 * Tells whether an identity's policy allows an access. As in IAM, it needs an Allow, and any Deny
 * wins.
 * @throws if a matching statement has a condition
 */
export function allows(policy: readonly Statement[], { action, resource }: Access): boolean {
  const effects = policy
    .filter(
      ({ Action = '*', NotAction = [], Resource = [] }) =>
        matches(Action, action) && !matches(NotAction, action) && matches(Resource, resource),
    )
    .map(({ Effect, Condition }) => {
      if (Condition) throw new Error("this test can't evaluate a condition")
      return Effect
    })
  return effects.includes('Allow') && !effects.includes('Deny')
}

/** Lists each pair of an action and a resource that a policy allows, with their wildcards. */
export function grantsOf(policy: readonly Statement[]): Access[] {
  return policy
    .filter(({ Effect }) => Effect === 'Allow')
    .flatMap(({ Action = '*', Resource = [] }) =>
      [Action]
        .flat()
        .flatMap((action) => [Resource].flat().map((resource) => ({ action, resource }))),
    )
}

/** Tells whether a text matches one of IAM's patterns. */
export function matches(patterns: string | string[], text: string): boolean {
  return [patterns].flat().some((pattern) => {
    const source = pattern.replace(/[.+]/g, '\\$&').replaceAll('?', '.').replaceAll('*', '.*')
    return new RegExp(`^${source}$`).test(text)
  })
}
