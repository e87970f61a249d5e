import { expect, test } from '@jest/globals'
import { LockstepError } from '../../src/common/errors.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { Problem } from '../../src/common/problems/problem.js'
import { withoutCommands, withoutText } from '../../src/common/recorded-problems.js'

const UNWRITABLE: Problem = { code: 'STORE_UNWRITABLE', reason: 'command', detail: 'failed' }

test("an error's message is its code with its facts", () => {
  expect(new LockstepError(UNWRITABLE).message).toBe(
    'STORE_UNWRITABLE {"reason":"command","detail":"failed"}',
  )
})

test("an error's message hides a command, which may contain a token", () => {
  const error = new LockstepError({ code: 'REGION_UNKNOWN', secretId: 'command:send --token TEST' })
  expect(error.message).toBe('REGION_UNKNOWN {"secretId":"command:CMD"}')
})

test('a journal keeps the code and the message of a general problem, and none of its facts', () => {
  expect(withoutCommands(UNWRITABLE, () => 'why')).toEqual({
    code: 'EXTERNAL',
    cause: { code: 'STORE_UNWRITABLE', message: 'why' },
  })
})

test("a record keeps only the code of another area's variant of a rotation's code", () => {
  const missing: Problem = {
    code: 'USER_MISSING',
    reason: 'on-origin',
    user: 'CU:app' as UserKey,
    from: 'a',
    holder: 'b',
  }
  expect(withoutText(missing)).toEqual({
    code: 'EXTERNAL',
    cause: { code: 'USER_MISSING', message: '' },
  })
})
