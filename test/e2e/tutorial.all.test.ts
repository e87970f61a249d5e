// This is the long run of following a page. `npm test` follows the README, and plays the same drill
// in runbook.test.ts.
import { test } from '@jest/globals'
import { followPage } from './reader.js'

test('the blocks of docs/tutorial.md run on a new host', async () => {
  await followPage('docs/tutorial.md')
})
