import { expect, test } from '@jest/globals'
import { settle } from '../../src/doctor/run-checks.js'

test.each([
  [
    'throws',
    () => Promise.reject(new TypeError('a bug')),
    { code: 'BUG', error: 'TypeError: a bug' },
  ],
  ['never ends', () => new Promise<never>(() => undefined), { code: 'TIMED_OUT', limitMs: 1 }],
])('a check that %s becomes a failure of its own', async (_, check, fact) => {
  expect(await settle(check(), 1)).toEqual([{ status: 'failure', ...fact }])
})
