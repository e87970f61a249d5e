import { expect, test } from '@jest/globals'
import { settle } from '../../src/doctor/run-checks.js'

test.each([
  ['throws', () => Promise.reject(new TypeError('a bug')), 'TypeError: a bug'],
  ['never ends', () => new Promise<never>(() => undefined), "didn't finish"],
])('a check that %s becomes a failure of its own', async (_, check, text) => {
  expect(await settle('clock', check(), 1)).toMatchObject([
    { status: 'failure', message: expect.stringContaining(text) },
  ])
})
