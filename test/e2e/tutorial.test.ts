import { test } from '@jest/globals'
import { followPage } from './follow-page.js'

test('the blocks of docs/tutorial.md run in its sandbox', async () => {
  await followPage('docs/tutorial.md')
})
