import { resolve } from 'node:path'
import { hideRest } from '../../common/text.js'
import type { Setting, Settings } from './settings.js'
import { optionNamed } from './table.js'

/** A flag as it was typed, by its long name. A switch has no value. */
export interface TypedFlag {
  readonly name: string
  readonly value?: string
}

/** Any URL may be a secret, as those of chat services are. */
export const isLiteralWebhook = (value: string): boolean => /^webhook:https?:/i.test(value)

/** These take `command:CMD`, and another error may come before the one about their value. */
const MAY_BE_COMMAND = ['store', 'approver', 'admin-mfa', 'user-mfa', 'notify', 'to']
const KNOWN_FORM = /^([^=]*=){0,2}(command|dir|file|secretsmanager|sns|webhook):/

/**
 * Flags as the words of a command line, for printed commands. They have no webhook's URL and no
 * mistyped command.
 */
export const wordsOf = (flags: readonly TypedFlag[]): string[] =>
  flags.flatMap(({ name, value }) => {
    if (value === undefined) return [`--${name}`]
    if (isLiteralWebhook(value)) return []
    const isMistyped = MAY_BE_COMMAND.includes(name) && !KNOWN_FORM.test(value)
    return [`--${name}`, isMistyped ? hideRest(value) : value]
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

/**
 * A SECRET, STORE or SIGNER that names a path, after `webhook:` or up to two names:
 * `CLUSTER=NAME=dir:DIR`.
 */
const WITH_PATH =
  /^((?:webhook:|(?:(?!command:|env:|secretsmanager:)[^=]*=){0,2})(?:file|dir):)(.+)$/

/**
 * The value of a flag, with its path made absolute. Commands stay as they are: they run where
 * lockstep does.
 * @param folder what the path is relative to
 */
const absoluteValue = (name: string, text: string, folder: string): string => {
  const absolute = (path: string) => (path.startsWith('~/') ? path : resolve(folder, path))
  const [, form, path] = WITH_PATH.exec(text) ?? []
  if (form !== undefined && path !== undefined) return `${form}${absolute(path)}`
  const { value = '' } = optionNamed(name) ?? {}
  if (!value.endsWith('FILE')) return text
  const at = value.includes('=') ? text.indexOf('=') + 1 : 0
  return `${text.slice(0, at)}${absolute(text.slice(at))}`
}

export const withAbsolutePaths = (settings: Settings, folder: string): Settings => {
  const each = ([name, value]: readonly [string, Setting]): readonly [string, Setting] => {
    if (typeof value === 'string') return [name, absoluteValue(name, value, folder)]
    return [
      name,
      Array.isArray(value) ? value.map((text: string) => absoluteValue(name, text, folder)) : value,
    ]
  }
  return Object.fromEntries(Object.entries(settings).map(each))
}
