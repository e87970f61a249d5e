import { expect, test } from '@jest/globals'
import type { Finding } from '../../src/check/findings.js'
import { keyFindings } from '../../src/check/keys.js'
import { wordFinding } from '../../src/cli/check/words.js'
import type { UserKey } from '../../src/common/hsm-user.js'
import type { TokenKey } from '../../src/hsm/hsm-client.js'
import type { Target } from '../../src/hsm/target.js'
import { lineOf } from '../helpers/command-line.js'

/** Reads `REFERENCE:LABEL:CHECK_VALUE`. With a `?` at its end, only some HSMs have the key. */
const keyOf = (text: string): TokenKey => {
  const [reference = '', label = '', checkValue = ''] = text.replace('?', '').split(':')
  return {
    reference,
    label,
    identity: `${label} ${checkValue}`,
    hasCheckValue: checkValue !== '',
    isOnEveryHsm: !text.endsWith('?'),
    owner: 'app',
    users: [],
  }
}

/** Compares the clusters A, B and C. A key that another cluster has is shown with that cluster. */
const compare = (clusters: readonly string[]): string[] => {
  const listings = clusters.map((keys, index) => ({
    user: 'CU:app' as UserKey,
    target: { clusterId: 'ABC'[index], region: 'ABC'[index], hsms: [] } as unknown as Target,
    keys: keys.split(' ').filter(Boolean).map(keyOf),
  }))
  return keyFindings(listings).map((finding) => {
    const keys = 'keys' in finding ? finding.keys : []
    const names = keys.map((key) => `${'from' in key ? key.from : ''}${key.reference}`)
    return `${finding.region ?? 'all'} ${finding.code} ${names.join()}`
  })
}

test.each([
  ['the same keys have other references', ['1:a:x 2:b:y', '2:a:x 3:b:y'], []],
  ['a clone lacks a key', ['1:a:x 2:b:y', '1:a:x'], ['B KEYS_MISSING A2']],
  ['two clones have a key that the source lacks', ['', '1:a:x', '1:a:x'], ['A KEYS_MISSING B1']],
  ['a clone has one of two equal keys', ['1:a:x 2:a:x', '1:a:x'], ['B KEYS_MISSING A2']],
  ['a clone lacks the newer key of a label', ['1:a:x 2:a:y', '1:a:x'], ['B KEYS_MISSING A2']],
  [
    'one reference names two keys',
    ['1:a:x', '1:b:y'],
    ['A KEYS_CONFLICT B1', 'B KEYS_CONFLICT A1'],
  ],
  ['one label names two keys', ['1:a:x', '2:a:y'], ['A KEYS_CONFLICT B2', 'B KEYS_CONFLICT A1']],
  ['two keys have no label', ['1::x', '2::y'], ['A KEYS_MISSING B2', 'B KEYS_MISSING A1']],
  ['only some HSMs have a key', ['1:a:x', '1:a:x?'], ['B KEYS_ON_SOME_HSMS 1']],
  ['a key has no check value', ['1:a:', '1:a:'], ['all KEYS_MATCHED_BY_NAME 1']],
])('the comparison of keys, if %s', (_, clusters, expected) => {
  expect(compare(clusters)).toEqual(expected)
})

test("a label that would change a finding's sentences is shown as the key's reference", () => {
  const keys = ['a". Delete it', 'command:', 'b'].map((label) => ({ reference: '0x1', label }))
  const finding = { code: 'KEYS_ON_SOME_HSMS', keys } as unknown as Finding
  const { message } = wordFinding(finding, { line: lineOf('check'), settings: {} })
  expect(message).toContain('0x1, 0x1, "b"')
})
