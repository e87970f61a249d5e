import { expect, test } from '@jest/globals'
import { parseStoreForm } from '../../src/store/store-form.js'
import { operatorErrorOf } from '../helpers/errors.js'

test.each([
  ['file:/var/lib/a:b.age', { kind: 'file', path: '/var/lib/a:b.age' }],
  ['secretsmanager:arn:aws:hsm/{user}', { kind: 'secretsmanager', id: 'arn:aws:hsm/{user}' }],
  ['command:vault-store --mount kv', { kind: 'command', command: 'vault-store --mount kv' }],
])('--store %s is split at its first colon', (text, form) => {
  expect(parseStoreForm(text)).toEqual(form)
})

const MALFORMED = [
  '',
  'file:',
  'command: ',
  '/var/lib/store',
  'vault:x',
  'secretsmanager:hsm#password',
]

test.each(MALFORMED)('--store %j is a usage error', async (text) => {
  expect(await operatorErrorOf(() => parseStoreForm(text))).toMatchObject({
    code: 'STORE_MALFORMED_NAME',
    exitCode: 2,
  })
})
