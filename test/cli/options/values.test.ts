import { expect, test } from '@jest/globals'
import { parseResponseTimeout } from '../../../src/cli/options/values.js'

test('a time has a unit, or is in seconds', () => {
  expect(['90', '90s', '2m', '1h'].map(parseResponseTimeout)).toEqual([
    90_000, 90_000, 120_000, 3_600_000,
  ])
})
