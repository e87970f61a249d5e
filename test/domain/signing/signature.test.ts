import { sign } from 'node:crypto'
import { describe, expect, test } from '@jest/globals'
import { sha256 } from '../../../src/domain/sha256.js'
import { readSignatures, SIGNATURE_BYTES, signatureFault, signDigest } from '../../../src/domain/signing/signature.js'
import { isSignedBy, keysOf } from '../../helpers/rsa-keys.js'

const [alice, bob] = [keysOf('alice'), keysOf('bob')]
const [digest, other] = [sha256('this'), sha256('that')]
const owner = { name: 'alice', publicKey: alice.publicKey }
const elsewhere = { keys: [owner, { name: 'bob', publicKey: bob.publicKey }], digests: [other] }
const faultOf = (signature: Uint8Array) => signatureFault(owner, digest, signature, elsewhere)

test('a digest that is signed as it is, is what any tool makes of the text it is of', () => {
  const ours = signDigest(alice.key, digest)
  expect(ours.equals(sign('sha256', Buffer.from('this'), alice.key))).toBe(true)
  expect([isSignedBy(alice.publicKey, digest, ours), isSignedBy(bob.publicKey, digest, ours)]).toEqual([true, false])
  expect(faultOf(ours)).toBeNull()
})

test.each([
  ['by another who may sign', signDigest(bob.key, digest), 'is by the key of bob, not by that of alice'],
  ['by a stranger', signDigest(keysOf('stranger').key, digest), 'is not by the key that was given for alice'],
  ['of another packet', signDigest(alice.key, other), 'is for another packet'],
  ['of anything else', signDigest(alice.key, sha256('else')), 'is over another digest'],
  ['hashed once more', sign('sha256', digest, alice.key), 'by openssl pkeyutl and not by openssl dgst'],
  ['too short', Buffer.alloc(64), 'has 64 bytes'],
])('a signature %s: said in words', (_, signature, words) => {
  expect(faultOf(signature)).toContain(words)
})

describe('what a tool hands out', () => {
  const signatures = [signDigest(alice.key, digest), signDigest(alice.key, other)]
  const text = signatures.map((one) => one.toString('base64'))

  test.each([
    ['raw', Buffer.concat(signatures)],
    ['base64, a line each', Buffer.from(text.join('\n'))],
    ['base64 in lines of 64 characters', Buffer.from(text.join('').replace(/.{64}/g, '$&\r\n'))],
  ])('%s: read', (_, bytes) => {
    const read = readSignatures(bytes, 2)
    expect(typeof read === 'string' ? read : Buffer.concat(read).equals(Buffer.concat(signatures))).toBe(true)
  })

  test.each([
    ['nothing', '', 'gave nothing'],
    ['a key', alice.publicKey, 'gave a PEM'],
    ['one instead of two', text[0] ?? '', 'are not 2 signatures'],
    ['words', 'no such token', 'gave 13 bytes that are not 2 signatures'],
  ])('%s: said in words', (_, printed, words) => {
    expect(readSignatures(Buffer.from(printed), 2)).toContain(words)
  })

  test('has the length that HSMs take', () => {
    expect(signatures[0]).toHaveLength(SIGNATURE_BYTES)
  })
})
