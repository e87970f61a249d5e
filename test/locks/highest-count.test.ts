import { expect, test } from '@jest/globals'
import type { LockstepError } from '../../src/common/errors.js'
import type { HsmUser } from '../../src/common/hsm-user.js'
import { LOCKOUT_LIMITS } from '../../src/family/settings.js'
import type { Target } from '../../src/hsm/target.js'
import { failuresSchema } from '../../src/locks/failed-logins/failures.js'
import { LoginGate } from '../../src/locks/failed-logins/login-gate.js'
import { US } from '../helpers/events.js'

const HIGHEST_LIMIT = LOCKOUT_LIMITS.max
const forged = failuresSchema.parse({ refused: 1000, unanswered: 1000, refusedAt: null })
const target: Target = { ...US, id: US.clusterId, hsms: [], ignored: [] }

test.each([
  ['a file or the lock table', null, 5],
  ['CMU', HIGHEST_LIMIT - 2, HIGHEST_LIMIT - 1],
])('after the highest count of %s, the advised --lockout-limit allows a login', async (_, loginFailureCount, limit) => {
  const user = {
    type: 'CU',
    name: 'app',
    inconsistent: [],
    loginFailureCount,
  } as unknown as HsmUser
  const memory = { read: async () => forged, update: async () => {} }
  const check = (lockoutLimit: number) =>
    new LoginGate(memory, { lockoutLimit, now: () => new Date() }).check({ target, user }, false)
  const problem = await check(limit).catch((error: LockstepError) => error.problem)
  expect(problem).toMatchObject({ code: 'LOCKOUT_RISK', failures: HIGHEST_LIMIT - 3 })
  await check(HIGHEST_LIMIT)
})

test('the highest count is still valid after one more login', () => {
  expect(failuresSchema.safeParse({ ...forged, unanswered: forged.unanswered + 1 }).success).toBe(
    true,
  )
})
