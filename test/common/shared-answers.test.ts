import { expect, test } from '@jest/globals'
import { SharedAnswers } from '../../src/common/shared-answers.js'

const [FIRST, SECOND] = [{}, {}]

test.each([
  ['another caller soon after', 'earlier', SECOND, 1_000, 'clusters'],
  ['another caller with another question', 'fresh', SECOND, 1_000, 'backups'],
  ['another caller two minutes later', 'fresh', SECOND, 120_000, 'clusters'],
  ['the same caller again', 'fresh', FIRST, 1_000, 'clusters'],
])('%s gets the %s answer', async (_, expected, caller, now, question) => {
  const answers = new SharedAnswers()
  await answers.join(FIRST, 0)(['clusters'], async () => 'earlier')
  expect(await answers.join(caller, now)([question], async () => 'fresh')).toBe(expected)
})
