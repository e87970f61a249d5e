import { describe, expect, test } from '@jest/globals'
import { keyHashOf } from '../../../src/family/state/key-memory.js'
import { UnexpectedOutputError } from '../../../src/hsm/api/hsm-client.js'
import type { Target } from '../../../src/hsm/api/target.js'
import type { CliDialog } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { listKeys } from '../../../src/hsm/cloudhsm-cli/list-keys.js'

const A = 'cluster-aaaaaaaaaaa'

describe('with pages of three', () => {
  const ATTRIBUTES = { class: 'secret-key', token: true }
  const keyOf = (id: number, overrides = {}) => ({
    'key-reference': `0x${id}`,
    attributes: ATTRIBUTES,
    ...overrides,
  })

  /**
   * Runs `listKeys` against a fake program that returns three keys on each page.
   * @param states the IDs of the keys that exist at each command. The last list applies to all
   *   further commands.
   * @param changes fields to replace in each page
   */
  const read = (states: readonly (readonly number[])[], changes: object = {}) => {
    let commands = 0
    const typeLine = async ({ line }: { line: string }) => {
      const ids = states[commands++] ?? states.at(-1) ?? []
      const start = Number(/--starting-token (\d+)/.exec(line)?.[1] ?? 0)
      const keys = ids.slice(start, start + 3).map((id) => keyOf(id))
      const data = {
        matched_keys: keys,
        total_key_count: ids.length,
        returned_key_count: keys.length,
        ...changes,
      }
      const text = JSON.stringify({ error_code: 0, data })
      return { text, verbatim: text }
    }
    const dialog = { typeLine, failure: (kind: string) => new Error(kind) } as unknown as CliDialog
    return listKeys(dialog, { clusterId: A } as Target)
  }
  const SIX = [1, 2, 3, 4, 5, 6]

  test('listKeys continues without a next_token, and finds a key that is added meanwhile', async () => {
    const keys = await read([SIX, [...SIX, 7]])
    expect(keys).toMatchObject(
      [...SIX, 7].map((id) => ({ reference: `0x${id}`, label: '', users: [] })),
    )
  })

  test.each([
    ['a key is deleted', [2, 3, 4, 5, 6]],
    ['a key is deleted and another created, so that the total stays', [2, 3, 4, 5, 6, 7]],
    ['a key is inserted', [7, ...SIX]],
    ['all keys are deleted', []],
  ])('listKeys asks to be repeated if %s between two pages', async (_, laterIds) => {
    await expect(read([SIX, laterIds])).rejects.toThrow('busy')
  })

  test.each([
    ['fewer keys than its total', { total_key_count: 7 }],
    ['more keys than its total', { total_key_count: 2 }],
    ['a wrong count', { returned_key_count: 4 }],
    ['a next_token after the last key', { next_token: '6' }],
    ['no total', { total_key_count: undefined }],
    ['one key twice', { matched_keys: [keyOf(1), keyOf(1), keyOf(2)], total_key_count: 3 }],
    ['only labels', { matched_keys: [keyOf(1, { attributes: { label: 'a' } })] }],
  ])("listKeys doesn't accept a list with %s", async (_, changes) => {
    await expect(read([SIX], changes)).rejects.toThrow(UnexpectedOutputError)
  })

  test("a key's identity has its class, type, check value, label and ID, but not its reference", async () => {
    const changes = [
      ...[{}, { id: '0x', 'check-value': '' }],
      ...[{ class: 'private-key' }, { 'key-type': 'aes' }, { 'check-value': '0x01' }],
      ...[{ label: 'a' }, { id: '0x01' }],
    ]
    const keys = await read([[1, 2, 3, 4, 5, 6, 7]], {
      matched_keys: changes.map((overrides, id) =>
        keyOf(id, { attributes: { ...ATTRIBUTES, ...overrides } }),
      ),
      returned_key_count: changes.length,
    })
    const identities = keys.map(({ identity }) => identity)
    expect(identities.map((identity) => identities.indexOf(identity))).toEqual([
      0, 0, 2, 3, 4, 5, 6,
    ])
    expect(keys.filter(({ checkValue }) => checkValue)).toMatchObject([{ reference: '0x4' }])
  })

  test("a key's hash stays the same, since stored key memories have it", async () => {
    const attributes = {
      class: 'secret-key',
      'key-type': 'aes',
      label: 'deleted',
      id: '0x',
      'check-value': '0xef3c12',
    }
    const keys = await read([[1]], { matched_keys: [keyOf(1, { attributes })] })
    expect(keys.map(keyHashOf)).toEqual(['TtvgLO'])
  })

  test('listKeys reads the attributes of use, also those on which the HSMs disagree', async () => {
    const uses = { sign: true, wrap: 'true', derive: false, decrypt: 'inconsistent' }
    const keys = await read([[1]], {
      matched_keys: [keyOf(1, { attributes: { ...ATTRIBUTES, ...uses } })],
    })
    expect(keys).toMatchObject([{ uses: ['sign', 'wrap'], inconsistent: ['decrypt'] }])
  })

  test('listKeys leaves out a session key, and reads the coverage of an answer without quorum values', async () => {
    const owner = { username: 'app', 'key-coverage': 'inconsistent' }
    const session = keyOf(2, { attributes: { ...ATTRIBUTES, token: false } })
    const keys = await read([[1, 2]], {
      matched_keys: [keyOf(1, { 'key-info': { 'key-owners': [owner] } }), session],
    })
    expect(keys).toMatchObject([{ users: [{ name: 'app', isEverywhere: false }] }])
  })
})
