import { expect, test } from '@jest/globals'
import { isGone, ownIdentity } from '../../src/host/process-identity.js'

test('a process counts as ended if its ID now has another start time', () => {
  expect(isGone(ownIdentity())).toBe(false)
  expect(isGone({ ...ownIdentity(), startTicks: '1' })).toBe(true)
})

test('a process on another host never counts as ended', () => {
  expect(isGone({ ...ownIdentity(), host: 'elsewhere', pid: 999_999_999 })).toBe(false)
})
