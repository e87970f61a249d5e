import * as z from 'zod'

const number = z.union([z.int().nonnegative(), z.string().regex(/^\d+$/).transform(Number)])
/** One page prints numbers, another objects around them. */
const VALUES = z.looseObject({
  user: z.union([number, z.looseObject({ value: number }).transform(({ value }) => value)]),
})

/**
 * How many admins must approve a change to users. 0 if the answer doesn't say.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-qm-token-list-qm`.
 */
export const parseQuorumValues = (data: unknown): number => {
  const values = VALUES.safeParse(data)
  return values.success ? values.data.user : 0
}
