import { resolve } from 'node:path'
import type { Setting, Settings } from '../domain/settings.js'
import { optionNamed } from './options/table.js'

/** A SECRET, STORE or SIGNER that names a file or a folder, behind up to two names: `CLUSTER=NAME=dir:DIR`; or behind `webhook:`. */
const PLACE = /^((?:webhook:|(?:(?!command:|env:|secretsmanager:)[^=]*=){0,2})(?:file|dir):)(.+)$/

/**
 * Settings whose relative paths hold wherever they are used. Commands are left as they are: they run where the program does.
 * @param folder what the paths are relative to
 */
export const withAbsolutePaths = (settings: Settings, folder: string): Settings => {
  const place = (path: string) => (path.startsWith('~/') ? path : resolve(folder, path))
  const one = (name: string, text: string): string => {
    const [, form, path] = PLACE.exec(text) ?? []
    if (form !== undefined && path !== undefined) return `${form}${place(path)}`
    const { value = '' } = optionNamed(name) ?? {}
    if (!value.endsWith('FILE')) return text
    const at = value.includes('=') ? text.indexOf('=') + 1 : 0
    return `${text.slice(0, at)}${place(text.slice(at))}`
  }
  const each = ([name, value]: readonly [string, Setting]): readonly [string, Setting] => {
    if (typeof value === 'string') return [name, one(name, value)]
    return [name, Array.isArray(value) ? value.map((text: string) => one(name, text)) : value]
  }
  return Object.fromEntries(Object.entries(settings).map(each))
}
