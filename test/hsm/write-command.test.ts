import { expect, test } from '@jest/globals'
import { writeCommandSchema } from '../../src/hsm/write-command.js'

test.each([
  'changePswd CU app TEST-old-1',
  'syncUser 6 1; rm -rf /',
  'syncUser app 1',
  'syncUser 6 1\nsyncUser 7 1',
])("a journal can't name the command %j", (command) => {
  expect(writeCommandSchema.safeParse(command).success).toBe(false)
})
