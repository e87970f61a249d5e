import { resolve } from 'node:path'
import type { Setting, Settings } from './settings.js'
import { optionNamed } from './table.js'

/** A SECRET, STORE or SIGNER that names a path, after `webhook:` or up to two names: `CLUSTER=NAME=dir:DIR`. */
const PLACE = /^((?:webhook:|(?:(?!command:|env:|secretsmanager:)[^=]*=){0,2})(?:file|dir):)(.+)$/

/**
 * The value of a flag, with its path made absolute. Commands stay as they are: they run where lockstep does.
 * @param folder what the path is relative to
 */
export const absoluteValue = (name: string, text: string, folder: string): string => {
  const place = (path: string) => (path.startsWith('~/') ? path : resolve(folder, path))
  const [, form, path] = PLACE.exec(text) ?? []
  if (form !== undefined && path !== undefined) return `${form}${place(path)}`
  const { value = '' } = optionNamed(name) ?? {}
  if (!value.endsWith('FILE')) return text
  const at = value.includes('=') ? text.indexOf('=') + 1 : 0
  return `${text.slice(0, at)}${place(text.slice(at))}`
}

export const withAbsolutePaths = (settings: Settings, folder: string): Settings => {
  const each = ([name, value]: readonly [string, Setting]): readonly [string, Setting] => {
    if (typeof value === 'string') return [name, absoluteValue(name, value, folder)]
    return [name, Array.isArray(value) ? value.map((text: string) => absoluteValue(name, text, folder)) : value]
  }
  return Object.fromEntries(Object.entries(settings).map(each))
}
