import { absoluteValue } from './absolute-paths.js'
import { optionNamed } from './table.js'

/** A flag as it was typed, by its long name. A switch has no value. */
export interface TypedFlag {
  readonly name: string
  readonly value?: string
}

/**
 * Flags as the words of a command line, without the URL of a webhook. Journals, reports and printed commands use them.
 * @param folder makes paths absolute
 */
export const wordsOf = (flags: readonly TypedFlag[], folder?: string): string[] =>
  flags.flatMap(({ name, value }) => {
    if (value === undefined) return [`--${name}`]
    if (isLiteralWebhook(value)) return []
    return [`--${name}`, folder === undefined ? value : absoluteValue(name, value, folder)]
  })

/** The inverse of `wordsOf`. */
export const flagsIn = (words: readonly string[]): TypedFlag[] => {
  const flags: TypedFlag[] = []
  for (let index = 0; index < words.length; index += 1) {
    const name = words[index]?.slice(2) ?? ''
    const option = optionNamed(name)
    flags.push(option?.value || option?.choices ? { name, value: words[++index] ?? '' } : { name })
  }
  return flags
}

/** Any URL of a webhook may be a secret, as those of chat services are. */
export const isLiteralWebhook = (value: string): boolean => /^webhook:https?:/i.test(value)
