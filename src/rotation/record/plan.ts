import * as z from 'zod'
import { UTILITIES } from '../../clusters/choose-utility.js'
import type { EniIp } from '../../common/ids.js'
import { whereSchema } from '../../common/problems/rotation.js'
import {
  clusterIdSchema,
  hsmIdSchema,
  listOf,
  regionSchema,
  userKeySchema,
} from '../../common/schemas.js'
import { alternationSchema, knownClusterSchema, skippedSchema } from './pending-record.js'
import { rollbackVerdictSchema } from './rollback-verdict.js'
import { type Group, ROLLOUTS } from './targets.js'

// A journal has the plan, so its types come from the schemas that read it back.

const addressSchema = z.custom<EniIp>(
  (value) => typeof value === 'string' && /^[\da-f.:]{1,45}$/i.test(value),
)

/** A `Target`. */
const targetSchema = z.strictObject({
  id: z.union([clusterIdSchema, hsmIdSchema]),
  clusterId: clusterIdSchema,
  region: regionSchema,
  hsms: listOf(
    z.strictObject({
      hsmId: hsmIdSchema,
      eniIp: addressSchema,
      eniIpV6: addressSchema.exactOptional(),
    }),
  ),
  ignored: listOf(hsmIdSchema),
})

export const groupSchema: z.ZodType<Group> = z.strictObject({
  stage: z.enum(['source', 'canary', 'rollout']),
  targets: listOf(targetSchema.extend({ origin: targetSchema.exactOptional() })),
})

/** Whether all targets accept a claim, some of them, or none. */
export const CLAIM_VERDICTS = ['accepted', 'partly-accepted', 'refused'] as const

const defectSchema = z.strictObject({
  user: userKeySchema,
  where: whereSchema,
  reason: z.enum(['behind', 'refused', 'refused-earlier', 'missing', 'locked', 'nearly-locked']),
})

/** Why applications may be unable to log in to a target with the current password. */
export type Defect = Readonly<z.infer<typeof defectSchema>>

const originSchema = z.strictObject({
  clusterId: clusterIdSchema,
  region: regionSchema,
  account: knownClusterSchema.shape.account,
})

/** A cluster that one of the rotation's was cloned from, in a place that wasn't searched. */
export type OriginLeftOut = Readonly<z.infer<typeof originSchema>>

export const planSchema = z.strictObject({
  utility: z.enum(UTILITIES),
  utilityVersion: z.string().nullable(),
  /** `userId` is set if the utility shows IDs and the user has the same one everywhere. */
  users: listOf(
    z.strictObject({ user: userKeySchema, userId: z.number().nullable(), mfa: z.boolean() }),
  ),
  /** True if two users alternate, and the store wasn't read to find the one in use. */
  alternate: z.union([alternationSchema, z.boolean()]),
  /** The source first. Includes skipped clusters. */
  clusters: listOf(knownClusterSchema),
  skipped: listOf(skippedSchema),
  originsLeftOut: listOf(originSchema).optional(),
  rollout: z.enum(ROLLOUTS),
  groups: listOf(groupSchema),
  /** A repair sets the store's current password again. */
  repair: z.boolean(),
  /** The users whose given password a repair stores first, because the store has none. */
  unstored: listOf(userKeySchema).optional(),
  /** What a repair has found. Hooks run only for these clusters. */
  defects: listOf(defectSchema),
  /** Users that the rotation creates. */
  missing: listOf(z.strictObject({ user: userKeySchema, where: whereSchema })),
  /** Targets on which `needed` admins must approve each change, also in a rollback. */
  quorums: listOf(z.strictObject({ where: whereSchema, needed: z.number() })),
  rollback: rollbackVerdictSchema,
  /** What the targets said to the passwords that other tools have written into the store. */
  claims: listOf(z.enum(CLAIM_VERDICTS)).optional(),
})

/** What a rotation would do, as far as AWS and the HSMs show it. */
export type Plan = Readonly<z.infer<typeof planSchema>>
