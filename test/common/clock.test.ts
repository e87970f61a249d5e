import { beforeEach, expect, jest, test } from '@jest/globals'

const DAY_MS = 86_400_000

const sleep = jest.fn<(ms: number) => Promise<void>>()
jest.unstable_mockModule('node:timers/promises', () => ({ setTimeout: sleep }))
const { systemClock } = await import('../../src/common/clock.js')

beforeEach(() => void sleep.mockReset().mockResolvedValue())

test.each([1, 30, 365])('a wait of %d days is made of timers that Node can keep', async (days) => {
  await systemClock.wait(days * DAY_MS)

  const delays = sleep.mock.calls.map(([ms]) => ms)
  expect(Math.max(...delays)).toBeLessThan(2 ** 31)
  expect(delays.reduce((sum, ms) => sum + ms)).toBe(days * DAY_MS)
})

test('a wait of a year sets no other timer once its signal has aborted', async () => {
  const interrupt = new AbortController()
  sleep.mockImplementation(async () => {
    interrupt.abort()
    throw interrupt.signal.reason
  })

  await systemClock.wait(365 * DAY_MS, interrupt.signal)
  expect(sleep).toHaveBeenCalledTimes(1)
})
