import { stat } from 'node:fs/promises'
import { isDeepStrictEqual } from 'node:util'
import { createPatch, FILE_HEADERS_ONLY } from 'diff'
import type { ConfigFile, UtilityConfig } from '../domain/config-files.js'
import { usageError } from '../domain/errors.js'
import { cliSchema } from '../hsm/cloudhsm-cli/config-format.js'
import { cmuSchema } from '../hsm/cmu/config-format.js'
import { readText } from './files/decode-text.js'
import { requireOwnKind, writeOut } from './files/out-file.js'
import { parseDocument } from './files/parse-document.js'
import { fileTrouble } from './files/trouble.js'

/** @throws {OperatorError} `CONFIG_UNREADABLE`, `CONFIG_MALFORMED` (exit 2) */
export const readConfig = async (path: string): Promise<UtilityConfig> => parseConfig(path, await textOf(path))

/** @throws {OperatorError} those of `readConfig`; `OUT_UNWRITABLE` (exit 2) if the file isn't a client config */
export const openConfigFile = async (path: string): Promise<ConfigFile> => {
  await requireOwnKind(path, 'configuration')
  const stats = await stat(path).catch(() => null)
  const text = stats === null ? '' : await textOf(path)
  const config = text === '' ? null : parseConfig(path, text)
  const indent = /^[ \t]+(?=\S)/m.exec(text)?.[0] ?? 4
  const render = ({ document }: UtilityConfig) => {
    const rendered = `${JSON.stringify(document, null, indent)}\n`
    // Another cluster in the file may already have the address of a new HSM.
    parseConfig(`${path}, if updated,`, rendered)
    return rendered
  }
  const access = stats === null ? { mode: 0o600 } : { mode: stats.mode & 0o7777, owner: stats }
  return {
    config,
    diff: (next) =>
      isDeepStrictEqual(config, next)
        ? ''
        : createPatch(path, text, render(next), undefined, undefined, { context: 3, headerOptions: FILE_HEADERS_ONLY }),
    write: (next) => writeOut(path, render(next), { ...access, written: 'configuration' }),
  }
}

const textOf = (path: string): Promise<string> =>
  readText(path).catch((error) => {
    throw usageError('CONFIG_UNREADABLE', `the client config ${path} ${fileTrouble(error)}`, [
      'check its path, permissions and encoding',
    ])
  })

const parseConfig = (path: string, text: string): UtilityConfig => {
  const utility = /"clusters"\s*:/.test(text) ? 'cloudhsm-cli' : 'cmu'
  const result = parseDocument(text, utility === 'cmu' ? cmuSchema : cliSchema)
  if ('value' in result) return { utility, document: result.value } as UtilityConfig
  throw usageError('CONFIG_MALFORMED', `the client config ${path} ${result.fault}`, [
    'correct the file, or move it away and generate a new one',
  ])
}
