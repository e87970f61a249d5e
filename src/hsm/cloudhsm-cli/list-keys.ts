import * as z from 'zod'
import { parseOutput, type TokenKey, UnexpectedOutputError } from '../api/hsm-client.js'
import type { Target } from '../api/target.js'
import { type CliDialog, queryData } from './commands.js'
import { anyTextSchema, count, lenientArray } from './fields.js'

/**
 * The command for one page of keys. `--max-items` is 10 by default. It can't be raised without
 * limit: the program prints nothing while it reads a page, so a page must fit in the response
 * timeout.
 */
const KEY_LIST = 'key list --filter attr.token=true --verbose --max-items 200'

const coverage = anyTextSchema.transform((text) => text || 'full')

/**
 * A key's owners or shared users. Names are restricted to safe characters, since screens show them.
 */
const keyUsers = lenientArray(
  z.object({ username: z.string().regex(/^[\w.-]+$/), 'key-coverage': coverage }),
).catch([])

/**
 * Bytes in hexadecimal, without `0x`. An empty value is `""` in AWS's examples, but `"0x"` on real
 * HSMs.
 */
const bytes = anyTextSchema.transform((text) => text.toLowerCase().replace(/^0x/, ''))

/**
 * One key in the answer of `key list`.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-list`. That page doesn't show what `key-info`
 * looks like to a user that the key is shared with.
 */
const KEY = z.object({
  // It's typed into commands.
  'key-reference': z.string().regex(/^0x[\da-f]+$/i),
  'key-info': z
    .object({
      'key-owners': keyUsers,
      'shared-users': keyUsers,
      'cluster-coverage': coverage,
    })
    .catch({ 'key-owners': [], 'shared-users': [], 'cluster-coverage': 'full' }),
  attributes: z.looseObject({
    label: anyTextSchema,
    class: z.string().regex(/^[\w-]+$/),
    token: anyTextSchema,
    'key-type': anyTextSchema,
    'check-value': bytes,
    id: bytes,
  }),
})
type ListedKey = z.infer<typeof KEY>

const PAGE = z.object({
  matched_keys: z.array(KEY),
  total_key_count: count,
  returned_key_count: count,
  next_token: anyTextSchema,
})

/**
 * Lists the logged-in user's keys, page by page. It reads until it has as many keys as the reported
 * total, because a page can be cut short without a `next_token`.
 *
 * `--starting-token` is an offset, so deleting a key between two pages would make the listing skip
 * another key. To detect that, each page starts with the last key of the previous page.
 * @throws {HsmFailure} `busy` if that key has moved, which makes `Dialog.read` start again
 * @throws {UnexpectedOutputError}
 */
export async function listKeys(
  dialog: CliDialog,
  target: Target,
  beforePage?: () => Promise<void>,
): Promise<readonly TokenKey[]> {
  const keys: ListedKey[] = []
  const references = new Set<string>()
  for (;;) {
    await beforePage?.()
    const last = keys.pop()
    const command = last === undefined ? KEY_LIST : `${KEY_LIST} --starting-token ${keys.length}`
    const page = parseOutput(
      PAGE,
      await queryData(dialog, target, command),
      '"key list" printed an unknown format',
    )
    if (last !== undefined && last['key-reference'] !== page.matched_keys[0]?.['key-reference']) {
      throw dialog.failure('busy', 'keys were created or deleted while "key list" read them')
    }
    for (const key of page.matched_keys) {
      keys.push(key)
      references.add(key['key-reference'])
    }
    const counted = references.size
    const isConsistent =
      counted === keys.length && page.returned_key_count === page.matched_keys.length
    if (isConsistent && counted === page.total_key_count && !page.next_token) break
    if (!isConsistent || counted >= page.total_key_count || page.matched_keys.length < 2) {
      throw new UnexpectedOutputError(
        `the output of "key list" is inconsistent: it showed ${counted} of ${page.total_key_count} keys`,
      )
    }
  }
  return keys.filter(({ attributes }) => attributes.token !== 'false').map(tokenKey)
}

const IDENTITY = ['class', 'key-type', 'check-value', 'label', 'id'] as const

/** The attributes that decide what an application can do with a key. */
const USES = [
  'encrypt',
  'decrypt',
  'sign',
  'verify',
  'wrap',
  'unwrap',
  'derive',
  'extractable',
  'trusted',
  'wrap-with-trusted',
]

function tokenKey({
  'key-reference': reference,
  'key-info': info,
  attributes,
}: ListedKey): TokenKey {
  return {
    reference,
    label: attributes.label.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, '?'),
    keyClass: attributes.class,
    owner: info['key-owners'][0]?.username ?? null,
    identity: JSON.stringify(IDENTITY.map((name) => attributes[name])),
    checkValue: /^0*[1-9a-f][\da-f]*$/.exec(attributes['check-value'])?.[0] ?? null,
    uses: USES.filter((name) => attributes[name] === true || attributes[name] === 'true'),
    inconsistent: USES.filter((name) => attributes[name] === 'inconsistent'),
    isOnEveryHsm: info['cluster-coverage'] === 'full',
    users: [...info['key-owners'], ...info['shared-users']].map((user) => ({
      name: user.username,
      isEverywhere: user['key-coverage'] === 'full',
    })),
  }
}
