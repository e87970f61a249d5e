import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import { retryBusyAnswer } from '../../src/hsm/busy.js'
import type { Answer } from '../../src/hsm/hsm-client.js'

const BUSY: Answer = { kind: 'refused', reason: 'busy', text: 'busy' }

beforeEach(() => void jest.useFakeTimers({ now: 0 }))
afterEach(() => void jest.useRealTimers())

const attemptTimes = async (signal?: AbortSignal): Promise<number[]> => {
  const times: number[] = []
  const answer = retryBusyAnswer(async () => {
    times.push(Date.now())
    return BUSY
  }, signal)
  await jest.runAllTimersAsync()
  expect(await answer).toBe(BUSY)
  return times
}

test('a command to a busy HSM is retried with growing waits for 30 s', async () => {
  expect(await attemptTimes()).toEqual([0, 500, 1_500, 3_500, 7_500, 15_500, 30_000])
})

test('an interrupt ends the retries of a busy HSM', async () => {
  const stop = new AbortController()
  setTimeout(() => stop.abort(), 1_000)
  expect(await attemptTimes(stop.signal)).toEqual([0, 500])
})
