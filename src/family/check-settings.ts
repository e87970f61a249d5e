import * as z from 'zod'
import { LockstepError } from '../common/errors.js'
import { userKey } from '../common/hsm-user.js'
import { MAX_RESPONSE_TIMEOUT_MS } from '../common/owner.js'
import type { Problem } from '../common/problems/problem.js'
import { userKeySchema } from '../common/schemas.js'
import { knownClusterSchema } from '../rotation/record/pending-record.js'
import { FAMILY_NAME } from './file/schema.js'
import { SETTINGS, type Settings } from './settings.js'

/** The longest time that a text can name. A wait this long ends in a year with four digits. */
const TIME = z
  .int()
  .min(0)
  .max(999_999 * 86_400_000)
const RESPONSE_TIMEOUT = z.int().min(1).max(MAX_RESPONSE_TIMEOUT_MS)

const { clusterId, region, profile } = knownClusterSchema.shape
const CLUSTER = z.object({ clusterId, region: region.optional(), profile: profile.optional() })
const USERS = z.array(userKeySchema)

const TIMES = ['everyMs', 'bakeMs', 'drainMs', 'approvalWaitMs'] as const
const PLAIN = [
  'utility',
  'rollout',
  'alternate',
  'createMissing',
  'lockoutLimit',
  'allowSelfApproval',
] as const

/**
 * Refuses settings that no parser would have made. A caller of the library can build them, and a
 * record or a journal that had their values couldn't be read again.
 * @throws {LockstepError} `BAD_FAMILY_NAME`, `BAD_TIME`, `BAD_SETTING`, `FLAG_MISSING`,
 *   `USER_MALFORMED`, `ADMIN_MALFORMED`, `BAD_CLUSTER_REFERENCE`
 */
export const checkSettings = (settings: Settings): void => {
  const { name, source, destinations, cold, users, admins } = settings
  check(name, z.string().regex(FAMILY_NAME), { code: 'BAD_FAMILY_NAME' })
  for (const field of TIMES) {
    check(settings[field], TIME, { code: 'BAD_TIME', reason: 'form', setting: SETTINGS[field].key })
  }
  check(settings.responseTimeoutMs, RESPONSE_TIMEOUT, {
    code: 'BAD_TIME',
    reason: 'response-timeout',
    setting: 'response-timeout',
  })
  for (const field of PLAIN) {
    const { key, schema } = SETTINGS[field]
    check(settings[field], schema, { code: 'BAD_SETTING', reason: 'value', setting: key })
  }

  check(users?.length, z.int().min(1), {
    code: 'FLAG_MISSING',
    reason: 'settings',
    settings: ['user'],
  })
  check(users?.map(userKey), USERS, { code: 'USER_MALFORMED', setting: 'user' })
  const adminKeys = admins?.map(({ value }) => userKey(value))
  check(adminKeys, USERS, { code: 'ADMIN_MALFORMED', setting: 'admin' })
  const second = settings.secondAdmin && userKey(settings.secondAdmin)
  check(second, userKeySchema, { code: 'ADMIN_MALFORMED', setting: 'second-admin' })
  const badCluster = { code: 'BAD_CLUSTER_REFERENCE', id: null } as const
  check(source, CLUSTER, { ...badCluster, setting: 'source' })
  check(destinations, z.array(CLUSTER), { ...badCluster, setting: 'destination' })
  check(cold, z.array(CLUSTER), { ...badCluster, setting: 'cold' })
}

const check = (value: unknown, schema: z.ZodType, problem: Problem): void => {
  if (value !== undefined && !schema.safeParse(value).success) throw new LockstepError(problem)
}
