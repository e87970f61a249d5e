import { once } from 'node:events'
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals'
import type { RegionName } from '../../src/common/ids.js'
import { collectSilences, SILENT_AFTER_MS, type Silence } from '../../src/common/silence.js'
import { watchPrimary } from '../../src/store/secrets-manager/primary-watch.js'

beforeEach(() => void jest.useFakeTimers())
afterEach(() => void jest.useRealTimers())

const neverAnswer = async (signal: AbortSignal) => {
  await once(signal, 'abort')
  throw new Error('aborted')
}

const openWatch = () => {
  const stop = new AbortController()
  const reports: (readonly Silence[])[] = []
  const onSilence = collectSilences((silences) => reports.push(silences))
  const call = watchPrimary('us-east-1' as RegionName, { onSilence, signal: stop.signal })
  /** Starts a call that gets no answer, and returns whether it was given up within that time. */
  const isGivenUpWithin = async (ms: number) => {
    const onError = jest.fn()
    call(neverAnswer).catch(onError)
    await jest.advanceTimersByTimeAsync(ms)
    return onError.mock.calls.length > 0
  }
  return { stop, reports, call, isGivenUpWithin }
}

test('a silent primary is named, and awaited until the signal', async () => {
  const { stop, reports, isGivenUpWithin } = openWatch()
  expect(await isGivenUpWithin(2 * SILENT_AFTER_MS)).toBe(false)
  stop.abort()
  await jest.advanceTimersByTimeAsync(0)
  expect(reports).toMatchObject([[{ kind: 'store', region: 'us-east-1' }], []])
})

test('a primary that was given up gets only a moment, until it answers again', async () => {
  const { stop, call, isGivenUpWithin } = openWatch()
  stop.abort()
  expect(await isGivenUpWithin(SILENT_AFTER_MS)).toBe(true)
  expect(await isGivenUpWithin(3_000)).toBe(true)
  await call(async () => 'an answer')
  expect(await isGivenUpWithin(3_000)).toBe(false)
})
