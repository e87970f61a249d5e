import { expect, test } from '@jest/globals'
import { ask } from '../../../src/family/actions/run.js'
import type { Host, Question } from '../../../src/family/host.js'
import type { Context } from '../../../src/family/services/services.js'

const QUESTION = { about: 'takeover' } as Question

const contextOf = (host: Host) => ({ host }) as Context

// A caller in JavaScript may pass on the text of a variable, or of an answer.
test.each<unknown>(['false', 'no', 1, {}])('%j is no consent', async (value) => {
  const answer = value as boolean
  expect(await ask(contextOf({}), QUESTION, answer)).toBeNull()
  expect(await ask(contextOf({ confirm: async () => answer }), QUESTION)).toBe(false)
})
