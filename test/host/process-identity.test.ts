import { expect, test } from '@jest/globals'
import { isGone, ownIdentity } from '../../src/host/process-identity.js'

test('a process with the number but not the start time of the holder is another one', () => {
  expect(isGone(ownIdentity())).toBe(false)
  expect(isGone({ ...ownIdentity(), startTicks: '1' })).toBe(true)
})

test('a holder on another machine is never declared gone', () => {
  expect(isGone({ ...ownIdentity(), host: 'elsewhere', pid: 999_999_999 })).toBe(false)
})
