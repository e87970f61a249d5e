import { sign } from 'node:crypto'
import { expect, test } from '@jest/globals'
import { checkSignatures, signDigest } from '../../src/approvals/signature.js'
import { messageOf } from '../../src/cli/catalog/catalog.js'
import { sha256 } from '../../src/common/sha256.js'
import { keysOf } from '../helpers/rsa-keys.js'

const alice = { name: 'alice', ...keysOf('alice') }
const bob = { name: 'bob', ...keysOf('bob') }
const digests = [sha256('this'), sha256('that')] as const
const signatures = ['this', 'that'].map((text) => sign('sha256', Buffer.from(text), alice.key))
const base64 = signatures.map((signature) => signature.toString('base64'))

test.each([
  ['raw', Buffer.concat(signatures)],
  ['in base64, one to a line', Buffer.from(base64.join('\n'))],
  [
    'in base64 with 64 characters to a line',
    Buffer.from(base64.join('').replace(/.{64}/g, '$&\r\n')),
  ],
])('standard RSA signatures are accepted %s', (_, answer) => {
  expect(checkSignatures(answer, digests, alice)).toEqual(signatures)
})

test.each([
  ["by another approver's key", signDigest(bob.key, digests[1]), 'the key of bob'],
  ['by an unknown key', signDigest(keysOf('carol').key, digests[1]), '--approver-key of alice'],
  ['of another digest', signDigest(alice.key, digests[0]), 'another request'],
  ['of a digest that was hashed again', sign('sha256', digests[1], alice.key), 'openssl pkeyutl'],
  ['that is missing', Buffer.alloc(0), 'got 256 bytes'],
])('a second signature %s is rejected with the reason', (_, second, reason) => {
  const answer = Buffer.concat([signDigest(alice.key, digests[0]), second])
  const checked = checkSignatures(answer, digests, alice, [alice, bob])
  expect('code' in checked && messageOf(checked)).toContain(reason)
})
