import { expect, test } from '@jest/globals'
import { checkSettings } from '../../src/family/check-settings.js'
import { openFamily } from '../../src/family/family.js'
import { parseSettings, type Settings } from '../../src/family/settings.js'
import { operatorErrorOf, shownParts } from '../helpers/errors.js'

const SETTINGS = parseSettings(
  {
    source: 'prod:us-east-1/cluster-aaaaaaaaaaa',
    destination: 'cluster-bbbbbbbbbbb',
    user: 'CU:app',
    admin: ['admin', 'cluster-bbbbbbbbbbb=PCO:eu'],
  },
  { name: 'payments' },
)

test.each<[object, string]>([
  [{ responseTimeoutMs: 3_600_001 }, 'BAD_TIME'],
  [{ responseTimeoutMs: 0 }, 'BAD_TIME'],
  [{ responseTimeoutMs: 1000.5 }, 'BAD_TIME'],
  [{ bakeMs: -1 }, 'BAD_TIME'],
  [{ drainMs: Number.NaN }, 'BAD_TIME'],
  [{ approvalWaitMs: Number.POSITIVE_INFINITY }, 'BAD_TIME'],
  [{ everyMs: Number.MAX_SAFE_INTEGER }, 'BAD_TIME'],
  [{ lockoutLimit: 2 }, 'BAD_SETTING'],
  [{ lockoutLimit: 51 }, 'BAD_SETTING'],
  [{ rollout: 'fast' }, 'BAD_SETTING'],
  [{ utility: 'other' }, 'BAD_SETTING'],
  [{ createMissing: 'yes' }, 'BAD_SETTING'],
  [{ users: [] }, 'FLAG_MISSING'],
  [{ users: [{ type: 'CU', name: 'app:TEST-SECRET' }] }, 'USER_MALFORMED'],
  [{ users: [{ type: 'crypto-user', name: 'app' }] }, 'USER_MALFORMED'],
  [
    { admins: [{ cluster: null, value: { type: 'CO', name: 'a TEST-SECRET' } }] },
    'ADMIN_MALFORMED',
  ],
  [{ destinations: [{ clusterId: 'TEST-SECRET' }] }, 'BAD_CLUSTER_REFERENCE'],
  [{ name: 'my payments' }, 'BAD_FAMILY_NAME'],
  [{ name: '' }, 'BAD_FAMILY_NAME'],
])('settings with %p are refused with %s', async (change, code) => {
  const error = await operatorErrorOf(() => checkSettings({ ...SETTINGS, ...change } as Settings))
  expect(error).toMatchObject({ code, exitCode: 2 })
  expect(shownParts(error)).not.toContain('TEST-SECRET')
})

test('the extremes that the parsers accept pass', () => {
  const extremes = parseSettings({
    'response-timeout': '1h',
    'bake-time': '999999d',
    'wait-for-drain': '0s',
    'lockout-limit': 50,
  })
  expect(() => checkSettings({ ...SETTINGS, ...extremes })).not.toThrow()
})

test.each([
  'plan',
  'rotate',
  'rotateIfDue',
  'resume',
  'rollback',
  'doctor',
] as const)('%s rejects such settings before it does anything', async (action) => {
  const events: unknown[] = []
  const family = openFamily({ ...SETTINGS, bakeMs: -1 }, { emit: (event) => events.push(event) })
  await expect(family[action]()).rejects.toMatchObject({ code: 'BAD_TIME' })
  expect(events).toEqual([])
})
