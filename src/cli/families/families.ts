import { dirname, resolve } from 'node:path'
import { LockstepError, usageError } from '../../common/errors.js'
import { cutShort, nearest } from '../../common/text.js'
import { readText } from '../../host/files/decode-text.js'
import { formatFileError } from '../../host/files/file-error.js'
import { readSettingsFile } from '../../host/files/settings-file.js'
import { takeMoreSecretVariables } from '../../host/shell/secret-variables.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'
import { clustersOf } from '../inputs/rotation-filter.js'
import type { Settings } from '../options/settings.js'
import { withAbsolutePaths } from '../options/typed-flags.js'
import { parseTime } from '../options/values.js'
import { commandWithFile, FAMILIES_FILE } from './family-arg.js'
import { familiesSchema } from './family-schema.js'
import { badFamilies, parseFamiliesFile } from './parse-file.js'

export interface Family {
  readonly name: string
  /** Includes the file's defaults. Paths are absolute. */
  readonly settings: Settings
  readonly line: number
  /** How old its passwords may get; null without `every`. */
  readonly everyMs: number | null
}

/**
 * Reads `lockstep.yaml`.
 * @param named the file of `--file` or `LOCKSTEP_FILE`, which may be any account's
 * @param line limits the check of values to the flags of its command
 * @throws {OperatorError} exit 2: `FAMILIES_MISSING`, `FAMILIES_UNREADABLE`, `FAMILIES_UNTRUSTED`,
 *   `BAD_FAMILIES`
 */
export const readFamilies = async (
  named: string | undefined,
  line?: CommandLine,
): Promise<readonly Family[]> => {
  const path = named ?? FAMILIES_FILE
  const text = await readFile(named).catch((error) =>
    Promise.reject(unreadable(path, error, line?.family)),
  )
  const { value, lineOf } = parseFamiliesFile(path, text, await familiesSchema(line?.command))
  const { defaults = {}, families } = value
  // Hooks must not see the password variables of other families either.
  const texts = [defaults, ...Object.values(families)].flatMap((settings) =>
    Object.values(settings).flat(),
  )
  takeMoreSecretVariables(texts.map(String))
  return Object.entries(families).map(([name, own]) => {
    const { every, ...settings } = { ...defaults, ...own }
    return {
      name,
      settings: withAbsolutePaths(settings as Settings, dirname(resolve(path))),
      line: lineOf(['families', name]),
      everyMs: every === undefined ? null : parseTime(every, 'every'),
    }
  })
}

const readFile = async (named: string | undefined): Promise<string> =>
  named === undefined ? readSettingsFile(FAMILIES_FILE) : readText(named)

const unreadable = (
  path: string,
  error: NodeJS.ErrnoException,
  family?: string | null,
): LockstepError => {
  if (error instanceof LockstepError) return error
  const message = `${path} ${formatFileError(error)}`
  const elsewhere = 'To use another file, add --file FILE or set LOCKSTEP_FILE.'
  if (error.code !== 'ENOENT') return usageError('FAMILIES_UNREADABLE', message, [elsewhere])
  const command = commandWithFile(`families init${family ? ` ${family}` : ''}`, path)
  return usageError(
    'FAMILIES_MISSING',
    path === FAMILIES_FILE ? `${message} in this folder` : message,
    [elsewhere, { text: 'Or write it from the clusters that AWS lists', command }],
  )
}

/**
 * The family that a command names.
 * @throws {OperatorError} `UNKNOWN_FAMILY` (exit 2), and those of `readFamilies`
 */
export const familyNamed = async (
  line: CommandLine & { family: string },
  named?: string,
): Promise<Family> => {
  const path = named ?? FAMILIES_FILE
  const families = await readFamilies(named, line)
  const family = families.find(({ name }) => name === line.family)
  if (family !== undefined) return family
  const names = families.map(({ name }) => name)
  const [similar] = nearest(line.family, names, 1)
  const guess = similar && {
    text: `If you meant ${similar}`,
    command: formatCommand({ ...line, family: similar }, line.command),
  }
  const list = { text: 'See their clusters', command: commandWithFile('families list', path) }
  const next = names.length === 0 ? [] : [`It has ${names.join(', ')}.`, guess || list]
  throw usageError('UNKNOWN_FAMILY', `${path} has no family "${line.family}"`, next)
}

/** The typed command with a family's name. Null if there is no family to suggest. */
export const suggestFamily = async (line: CommandLine, named?: string) => {
  const names = (await readFamilies(named, line).catch(() => [])).map(({ name }) => name)
  if (names[0] === undefined) return null
  const text = names.length === 1 ? 'Add it to the command' : `Choose one of ${cutShort(names)}`
  return { text, command: formatCommand({ ...line, family: names[0] }, line.command) }
}

/**
 * Two families that share a cluster must have the same clusters. They then differ in their users.
 * @throws {OperatorError} `BAD_FAMILIES` (exit 2)
 */
export const refuseOverlaps = (path: string, families: readonly Family[]): void => {
  for (const [index, { name, line, settings }] of families.entries()) {
    const clusters = clustersOf(settings)
    for (const earlier of families.slice(0, index)) {
      const others = clustersOf(earlier.settings)
      const shared = clusters.filter((clusterId) => others.includes(clusterId))
      if (shared.length === 0 || shared.length === Math.max(clusters.length, others.length))
        continue
      const next = ['Families that share a cluster must both list all of its clones.']
      throw badFamilies(path, [
        { line, message: `${name} shares ${shared[0]} with ${earlier.name}`, next },
      ])
    }
  }
}
