/** It's in every hostile text, so that a search finds each of them. */
export const FOREIGN = 'evil'

/** What a field is replaced by. `undefined` removes it. */
const HOSTILE_VALUES: readonly unknown[] = [
  ...[undefined, null, true, false, [], {}, [null], { [FOREIGN]: 1 }],
  ...[0, -1, 0.5, 1e15],
  ...[
    '',
    `$(${FOREIGN})`,
    `x; ${FOREIGN}`,
    `x\r${FOREIGN}\r`,
    `--${FOREIGN}`,
    FOREIGN.repeat(5000),
  ],
  // These have the right form for some fields.
  ...[`CO:${FOREIGN}`, `CU:${FOREIGN}`, `cluster-${FOREIGN}aaaaaaa`, `${FOREIGN}-east-1`],
  ...['9999-12-31T00:00:00.000Z', '0001-01-01T00:00:00.000Z'],
]

/** A copy of a document that differs in one field. */
export interface Mutation {
  /** For example `owner.pid = -1`. */
  readonly name: string
  readonly document: unknown
}

/**
 * Every field of a JSON document with every hostile value, and every list and object with one more
 * entry.
 */
export function* mutationsOf(original: unknown, path: readonly string[] = []): Generator<Mutation> {
  const named = (document: unknown, what = JSON.stringify(document)?.slice(0, 30)): Mutation => ({
    name: `${path.join('.')} = ${what}`,
    document,
  })
  for (const value of HOSTILE_VALUES) if (value !== original) yield named(value)
  if (typeof original !== 'object' || original === null) return

  if (Array.isArray(original)) {
    for (const more of [original[0], `CO:${FOREIGN}`])
      yield named([...original, more], `one more: ${more}`)
  } else yield named({ ...original, [FOREIGN]: FOREIGN }, 'one more key')

  for (const [key, value] of Object.entries(original)) {
    for (const { name, document } of mutationsOf(value, [...path, key])) {
      const copy = Object.assign(Array.isArray(original) ? [...original] : { ...original }, {
        [key]: document,
      })
      yield { name, document: JSON.parse(JSON.stringify(copy)) }
    }
  }
}
