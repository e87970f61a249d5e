import { expect, test } from '@jest/globals'
import { parseLockForm } from '../../src/locks/lock-form.js'
import { operatorErrorOf } from '../helpers/errors.js'

const ARN = 'arn:aws-us-gov:dynamodb:us-gov-west-1:111122223333:table/locks'

test.each([
  [
    'eu-west-1/locks',
    { id: 'locks', region: 'eu-west-1', table: 'eu-west-1/locks', profile: null },
  ],
  ['eu-west-1/locks?profile=ops', { id: 'locks', table: 'eu-west-1/locks', profile: 'ops' }],
  [
    ARN,
    { id: ARN, region: 'us-gov-west-1', table: 'us-gov-west-1/locks', account: '111122223333' },
  ],
])('--lock dynamodb:%s names a table and its Region', (text, expected) => {
  expect(parseLockForm(`dynamodb:${text}`)).toMatchObject(expected)
})

test("a --lock without Region is refused with the flag for the source's Region", async () => {
  const { code, next } = await operatorErrorOf(() => parseLockForm('dynamodb:locks', 'eu-west-1'))
  expect([code, next]).toMatchObject([
    'LOCK_MALFORMED',
    [{ flags: { lock: 'dynamodb:eu-west-1/locks' } }],
  ])
})

test.each([
  'locks',
  'dynamodb:',
  'dynamodb:Ireland/locks',
  'dynamodb:eu-west-1/',
])('--lock %s is refused', async (text) => {
  expect(await operatorErrorOf(() => parseLockForm(text))).toMatchObject({
    code: 'LOCK_MALFORMED',
    message: expect.stringContaining("--lock doesn't name a table"),
  })
})
