import { dirname, resolve } from 'node:path'
import { hasEndpointVariable } from '../../aws/endpoint.js'
import { LockstepError } from '../../common/errors.js'
import { readText } from '../../host/files/decode-text.js'
import { faultOf } from '../../host/files/file-error.js'
import { readSettingsFile } from '../../host/files/settings-file.js'
import { clusterIdsIn, PASSPHRASE_VARIABLE, secretVariablesOf } from '../members.js'
import { parseSettings, type Settings, type SettingsText } from '../settings.js'
import { parseFamiliesFile } from './parse-file.js'

/** The file that is read unless another one is named. */
export const FAMILIES_FILE = 'lockstep.yaml'

/** Where `lockstep.yaml` is. */
export interface FileOptions {
  /**
   * Any account's file. Without it, the file in the working folder is read, unless another account
   * can write it: its hooks would run as you.
   */
  readonly file?: string | undefined
  /** The default is `process.env`. */
  readonly env?: NodeJS.ProcessEnv
}

/** The families of one file, in its order. */
export interface FamiliesFile {
  readonly path: string
  /** The settings include the file's defaults, and their paths are absolute. */
  readonly families: readonly { readonly line: number; readonly settings: NamedSettings }[]
  /** Every variable that the file names for a secret, also in a setting that is overridden. */
  readonly secretVariables: readonly string[]
}

/** The settings of a family in a file. */
export type NamedSettings = Settings & { readonly name: string }

/**
 * Reads and checks `lockstep.yaml`.
 * @throws {LockstepError} `FAMILIES_MISSING`, `FAMILIES_UNREADABLE`, `FAMILIES_UNTRUSTED`,
 *   `BAD_FAMILIES`
 */
export const readFamilies = async (options: FileOptions = {}): Promise<FamiliesFile> => {
  const { file, env = process.env } = options
  const path = file ?? FAMILIES_FILE
  const folder = dirname(resolve(path))
  const written = parseFamiliesFile(path, await readFile(file))
  const families = written.map(({ name, line, text }) => ({
    line,
    settings: { ...parseSettings(belowEnvironment(text, env), { folder }), name },
  }))
  const variables = written
    .flatMap(({ text, defaults }) => [text, defaults])
    .flatMap((text) => secretVariablesOf(parseSettings(text)))
  return { path, families, secretVariables: [...new Set(variables)] }
}

const readFile = async (file: string | undefined): Promise<string> => {
  try {
    return file === undefined ? readSettingsFile(FAMILIES_FILE) : await readText(file)
  } catch (error) {
    if (error instanceof LockstepError) throw error
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    const code = isMissing ? 'FAMILIES_MISSING' : 'FAMILIES_UNREADABLE'
    throw new LockstepError({ code, path: file ?? FAMILIES_FILE, fault: faultOf(error) })
  }
}

/** The environment overrides a family, so that a rehearsal with the simulator can't reach AWS. */
const belowEnvironment = (text: SettingsText, env: NodeJS.ProcessEnv): SettingsText => ({
  ...text,
  ...(hasEndpointVariable(env) && { 'endpoint-url': undefined }),
  ...(env[PASSPHRASE_VARIABLE] && { 'store-passphrase': undefined }),
})

/**
 * Finds one family of a file.
 * @throws {LockstepError} `UNKNOWN_FAMILY`
 */
export const familyNamed = ({ path, families }: FamiliesFile, name: string): NamedSettings => {
  const all = families.map(({ settings }) => settings)
  const found = all.find((settings) => settings.name === name)
  if (found !== undefined) return found
  const known = all.map((settings) => settings.name)
  throw new LockstepError({ code: 'UNKNOWN_FAMILY', path, name, known })
}

/**
 * Reads the settings of one family from `lockstep.yaml`.
 * @throws {LockstepError} as `readFamilies` and `familyNamed`
 */
export const readFamily = async (name: string, options?: FileOptions): Promise<NamedSettings> =>
  familyNamed(await readFamilies(options), name)

/**
 * Two families that share a cluster must have the same clusters. They then differ in their users.
 * @throws {LockstepError} `BAD_FAMILIES`
 */
export const refuseOverlaps = ({ path, families }: FamiliesFile): void => {
  for (const [index, { line, settings }] of families.entries()) {
    const own = clusterIdsIn(settings)
    for (const earlier of families.slice(0, index)) {
      const others = clusterIdsIn(earlier.settings)
      const shared = own.filter((id) => others.includes(id))
      const [clusterId] = shared
      if (clusterId === undefined || shared.length === Math.max(own.length, others.length)) continue
      const names = { family: settings.name, other: earlier.settings.name }
      const mistakes = [{ kind: 'overlap', line, clusterId, ...names }] as const
      throw new LockstepError({ code: 'BAD_FAMILIES', path, mistakes })
    }
  }
}
