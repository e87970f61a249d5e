import * as z from 'zod'
import { parseOutput, type TokenKey, UnexpectedOutputError } from '../api/hsm-client.js'
import type { Target } from '../api/target.js'
import { type CliDialog, queryData } from './commands.js'
import { anyTextSchema, countSchema, lenientArray } from './fields.js'

/**
 * How many keys one page has. `--max-items` is 10 by default. It can't be raised without
 * limit: the program prints nothing while it reads a page, so a page must fit in the response
 * timeout.
 */
const PAGE_SIZE = 200

/** What a failure says if a page doesn't begin where the previous one has ended. */
export const KEYS_MOVED = 'keys were created or deleted while "key list" read them'

/** A coverage field, which is `full` if every HSM has the item. If missing, it counts as `full`. */
const coverageSchema = anyTextSchema.transform((text) => text || 'full')

/**
 * A key's owners or shared users. Names are restricted to safe characters, since screens show them.
 */
const keyUsersSchema = lenientArray(
  z.object({ username: z.string().regex(/^[\w.-]+$/), 'key-coverage': coverageSchema }),
).catch([])

/**
 * Bytes in hexadecimal, without `0x`. An empty value is `""` in AWS's examples, but `"0x"` on real
 * HSMs.
 */
const hexSchema = anyTextSchema.transform((text) => text.toLowerCase().replace(/^0x/, ''))

/**
 * One key in the answer of `key list`.
 * Source: AWS CloudHSM User Guide, `cloudhsm_cli-key-list`. That page doesn't show what `key-info`
 * looks like to a user that the key is shared with.
 */
const keySchema = z.object({
  // This is strict, because the reference is typed into commands.
  'key-reference': z.string().regex(/^0x[\da-f]+$/i),
  'key-info': z
    .object({
      'key-owners': keyUsersSchema,
      'shared-users': keyUsersSchema,
      'cluster-coverage': coverageSchema,
    })
    .catch({ 'key-owners': [], 'shared-users': [], 'cluster-coverage': 'full' }),
  attributes: z.looseObject({
    label: anyTextSchema,
    class: z.string().regex(/^[\w-]+$/),
    token: anyTextSchema,
    'key-type': anyTextSchema,
    'check-value': hexSchema,
    id: hexSchema,
  }),
})
type ListedKey = z.infer<typeof keySchema>

const pageSchema = z.object({
  matched_keys: z.array(keySchema),
  total_key_count: countSchema,
  returned_key_count: countSchema,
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
  pageSize = PAGE_SIZE,
): Promise<readonly TokenKey[]> {
  const keyList = `key list --filter attr.token=true --verbose --max-items ${pageSize}`
  const keys: ListedKey[] = []
  const references = new Set<string>()
  for (;;) {
    await beforePage?.()
    const lastKey = keys.pop()
    const command = lastKey === undefined ? keyList : `${keyList} --starting-token ${keys.length}`
    const page = parseOutput(
      pageSchema,
      await queryData(dialog, target, command),
      '"key list" printed an unknown format',
    )
    if (
      lastKey !== undefined &&
      lastKey['key-reference'] !== page.matched_keys[0]?.['key-reference']
    ) {
      throw dialog.failure('busy', KEYS_MOVED)
    }
    for (const key of page.matched_keys) {
      keys.push(key)
      references.add(key['key-reference'])
    }
    const keyCount = references.size
    const isConsistent =
      keyCount === keys.length && page.returned_key_count === page.matched_keys.length
    if (isConsistent && keyCount === page.total_key_count && !page.next_token) break
    if (!isConsistent || keyCount >= page.total_key_count || page.matched_keys.length < 2) {
      throw new UnexpectedOutputError(
        `the output of "key list" is inconsistent: it showed ${keyCount} of ${page.total_key_count} keys`,
      )
    }
  }
  return keys.filter(({ attributes }) => attributes.token !== 'false').map(toTokenKey)
}

/** The attributes that make up `TokenKey.identity`. */
const IDENTITY_ATTRIBUTES = ['class', 'key-type', 'check-value', 'label', 'id'] as const

/** The attributes that decide what an application can do with a key. */
const USAGE_ATTRIBUTES = [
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

function toTokenKey({
  'key-reference': reference,
  'key-info': info,
  attributes,
}: ListedKey): TokenKey {
  return {
    reference,
    label: attributes.label.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, '?'),
    keyClass: attributes.class,
    owner: info['key-owners'][0]?.username ?? null,
    identity: JSON.stringify(IDENTITY_ATTRIBUTES.map((name) => attributes[name])),
    checkValue: /^0*[1-9a-f][\da-f]*$/.exec(attributes['check-value'])?.[0] ?? null,
    uses: USAGE_ATTRIBUTES.filter(
      (name) => attributes[name] === true || attributes[name] === 'true',
    ),
    inconsistent: USAGE_ATTRIBUTES.filter((name) => attributes[name] === 'inconsistent'),
    isOnEveryHsm: info['cluster-coverage'] === 'full',
    users: [...info['key-owners'], ...info['shared-users']].map((user) => ({
      name: user.username,
      isEverywhere: user['key-coverage'] === 'full',
    })),
  }
}
