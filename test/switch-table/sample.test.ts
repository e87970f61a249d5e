import { expect, test } from '@jest/globals'
import { play, rowsOf } from './row.js'
import { randomVariant, singleVariants } from './variants.js'

test.each(['cloudhsm-cli', 'cmu'] as const)('every switch of %s has values to try', (utility) => {
  expect(() => singleVariants(utility)).not.toThrow()
})

// Each of these stories gets another combination. `npm run switch-table` has them all.
const ROWS = [
  ...[1, 3, 6].flatMap((story) => rowsOf(randomVariant('cloudhsm-cli', story + 1))[story] ?? []),
  ...rowsOf(randomVariant('cmu', 1)).slice(0, 1),
]

test.each(ROWS)('$name ends right', async (row) => {
  await play(row)
})
