import { afterEach, expect, jest, test } from '@jest/globals'
import { setAwakeTimeout } from '../../src/host/awake-time.js'

afterEach(() => void jest.useRealTimers())

test("a timeout doesn't count the time in which the process was frozen", () => {
  jest.useFakeTimers({ doNotFake: ['performance'] })
  let now = 0
  jest.spyOn(performance, 'now').mockImplementation(() => now)
  const run = (ms: number) => {
    for (const end = now + ms; now < end; jest.advanceTimersByTime(250)) now += 250
  }
  const onTimeout = jest.fn()
  setAwakeTimeout(onTimeout, 2_000)
  run(1_000)

  now += 60_000
  jest.advanceTimersByTime(60_000)
  run(750)
  expect(onTimeout).not.toHaveBeenCalled()
  run(1_000)
  expect(onTimeout).toHaveBeenCalledTimes(1)
})
