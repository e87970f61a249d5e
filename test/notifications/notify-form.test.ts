import { expect, test } from '@jest/globals'
import { parseNotifyForm } from '../../src/notifications/notify-form.js'
import { operatorErrorOf } from '../helpers/errors.js'

const TOPIC = 'arn:aws:sns:eu-west-1:111122223333:hsm'

test('--notify accepts a topic, a webhook and a command', () => {
  expect(parseNotifyForm(`sns:${TOPIC}`)).toEqual({ kind: 'sns', arn: TOPIC })
  expect(parseNotifyForm('command:mail -s hsm ops')).toEqual({
    kind: 'command',
    command: 'mail -s hsm ops',
  })
  expect(parseNotifyForm('webhook:https://example.com/TEST-SECRET')).toMatchObject({
    name: 'webhook:https://example.com',
  })
  expect(parseNotifyForm('webhook:env:HOOK')).toEqual({
    kind: 'webhook',
    name: 'webhook:env:HOOK',
    url: { kind: 'env', name: 'HOOK' },
  })
})

test.each([
  'ops@example.com',
  'sns:hsm',
  'command: ',
  'webhook:example.com/TEST-SECRET',
  'https://example.com/TEST-SECRET',
  'webook:https://example.com/TEST-SECRET',
  'webhook:https://ops:TEST-SECRET@example.com',
])('--notify %j is refused without repeating a secret', async (text) => {
  const error = await operatorErrorOf(() => parseNotifyForm(text))
  expect([error.code, error.exitCode]).toEqual(['NOTIFY_MALFORMED', 2])
  expect(`${error.message} ${error.next}`).not.toContain('TEST-SECRET')
})

test('a webhook without TLS is accepted only on this host', async () => {
  for (const url of [
    'https://example.com',
    'http://localhost:8080',
    'http://127.0.0.2',
    'http://[::1]:80',
  ]) {
    parseNotifyForm(`webhook:${url}`)
  }
  const error = await operatorErrorOf(() =>
    parseNotifyForm('webhook:http://127.0.0.1.example.com/'),
  )
  expect(error).toMatchObject({ code: 'NOTIFY_WITHOUT_TLS', exitCode: 2 })
})
