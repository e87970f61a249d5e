import { type OperatorError, usageError } from '../../common/errors.js'
import { nearest } from '../../common/text.js'
import { takeMoreSecretVariables } from '../../host/shell/secret-variables.js'
import { clustersOf } from '../inputs/sought-rotation.js'
import { withAbsolutePaths } from '../options/absolute-paths.js'
import type { Settings } from '../options/settings.js'
import { ALL_OPTIONS } from '../options/table.js'
import { parseTime } from '../options/values.js'
import { readFamiliesFile } from './families-file.js'
import { FAMILIES_FILE } from './family-arg.js'
import { familiesSchema } from './family-schema.js'

/** One family of the file. */
export interface Family {
  readonly name: string
  /** Defaults of the flags, with paths that hold everywhere. */
  readonly settings: Settings
  /** File, line and column of its source, for errors. */
  readonly position: string
  /** How old its passwords may become, in milliseconds; null where nothing is said. */
  readonly everyMs: number | null
}

/** The families of a file, in its order. */
export interface Families {
  readonly path: string
  readonly families: readonly Family[]
}

/**
 * Reads the families file.
 * @param file as `--file` or `LOCKSTEP_FILE` names it
 * @throws {OperatorError} exit 2: `FAMILIES_MISSING`, `FAMILIES_UNREADABLE`, `BAD_FAMILIES`
 */
export const readFamilies = async (file: string | undefined, command?: string): Promise<Families> => {
  const path = file ?? FAMILIES_FILE
  const keys = [...ALL_OPTIONS.filter(({ key }) => key).map(({ name }) => name), 'every']
  const { value, folder, whereIs } = await readFamiliesFile(path, await familiesSchema(command), (unknown) =>
    nearest(unknown.name, unknown.path.length === 0 ? ['version', 'defaults', 'families'] : keys, 1),
  )
  // Also those of other families: whatever this file takes a password from is no child's business.
  takeMoreSecretVariables([value.defaults ?? {}, ...Object.values(value.families)].flatMap(textsIn))
  const common = value.defaults ?? {}
  const families = Object.entries(value.families).map(([name, own]): Family => {
    const { every, ...settings } = { ...common, ...own }
    return {
      name,
      settings: withAbsolutePaths(settings as Settings, folder),
      position: whereIs(['families', name, 'source']),
      everyMs: every === undefined ? null : parseTime(every, 'every'),
    }
  })
  return { path, families }
}

const textsIn = (settings: object): readonly string[] => Object.values(settings).flat().map(String)

/**
 * A cluster belongs to one family of clones; users of it that are rotated apart have a family each and the same clusters.
 * @throws {OperatorError} `BAD_FAMILIES` (exit 2)
 */
export const refuseSharedClusters = ({ families }: Families): void => {
  const seen = new Map<string, Family>()
  for (const family of families) {
    const clusters = clustersOf(family.settings)
    for (const clusterId of clusters) {
      const other = seen.get(clusterId) ?? family
      seen.set(clusterId, other)
      const others = clustersOf(other.settings)
      if (clusters.length === others.length && others.every((one) => clusters.includes(one))) continue
      throw usageError(
        'BAD_FAMILIES',
        `${family.position} families.${family.name}: ${clusterId} is also in ${other.name}, which has different clusters`,
        ['lockstep clusters list   clones belong in one family. To see them'],
      )
    }
  }
}

/** @throws {OperatorError} `UNKNOWN_FAMILY` (exit 2), and those of `readFamilies` */
export const familyNamed = async (name: string, file: string | undefined, command?: string): Promise<Family> => {
  const { path, families } = await readFamilies(file, command)
  const family = families.find((one) => one.name === name)
  if (family !== undefined) return family
  throw unknownFamily(name, path, families)
}

const unknownFamily = (name: string, path: string, families: readonly Family[]): OperatorError => {
  const names = families.map((family) => family.name)
  const meant = nearest(name, names, 1)
  return usageError('UNKNOWN_FAMILY', `${path} has no family "${name}"`, [
    ...meant.map((one) => `did you mean ${one}?`),
    names.length === 0 ? 'it has none at all' : `families: ${names.join(', ')}`,
  ])
}
