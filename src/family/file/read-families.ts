import { dirname, resolve } from 'node:path'
import { hasEndpointVariable } from '../../aws/endpoint.js'
import { LockstepError, tryOrNull } from '../../common/errors.js'
import type { Problem } from '../../common/problems/problem.js'
import { readText } from '../../host/files/decode-text.js'
import { faultOf } from '../../host/files/file-error.js'
import { readSettingsFile } from '../../host/files/settings-file.js'
import { clusterIdsIn, PASSPHRASE_VARIABLE, secretVariablesOf } from '../members.js'
import { parseSettings, SETTINGS, type Settings, type SettingsText } from '../settings.js'
import { type FamilyText, parseFamiliesFile } from './parse-file.js'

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
  readonly families: readonly FamilyEntry[]
  /** Finds the line on which a family begins, or that gives it the setting `key`. */
  readonly lineOf: (family: string, key?: string) => number
  /**
   * Every variable that the file names for a secret, also in a setting that is overridden, or in a
   * family that has a mistake.
   */
  readonly secretVariables: readonly string[]
}

/**
 * A family of a file: its settings, or the mistakes that keep it from being used. The settings
 * include the file's defaults, and their paths are absolute.
 */
export type FamilyEntry =
  | { readonly name: string; readonly settings: NamedSettings; readonly problem: null }
  | {
      readonly name: string
      readonly settings: null
      readonly problem: BadFamilies
      /** The settings that have no mistake. They're good for nothing but to report the problem. */
      readonly readable: Settings
    }

type BadFamilies = Extract<Problem, { code: 'BAD_FAMILIES' }>

/** The settings of a family in a file. */
export type NamedSettings = Settings & { readonly name: string }

/**
 * Reads and checks `lockstep.yaml`. A mistake in one family is only that family's `problem`.
 * @throws {LockstepError} `FAMILIES_MISSING`, `FAMILIES_UNREADABLE`, `FAMILIES_UNTRUSTED`; or
 *   `BAD_FAMILIES` for a mistake that concerns all families, such as one in `defaults`
 */
export const readFamilies = async (options: FileOptions = {}): Promise<FamiliesFile> => {
  const { file, env = process.env } = options
  const path = file ?? FAMILIES_FILE
  const folder = dirname(resolve(path))
  const written = parseFamiliesFile(path, await readFile(file))
  const families: FamilyEntry[] = []
  for (const family of written) {
    const { name } = family
    const line = family.lineOf()
    const text = belowEnvironment(readableText(family), env)
    // The name may be the mistake.
    const { name: _, ...readable } = parseSettings(text, { name, folder })
    const overlap = findOverlap(readable, families)
    const mistakes = [...family.mistakes]
    if (overlap !== null) mistakes.push({ kind: 'overlap', line, family: name, ...overlap })
    const problem = { code: 'BAD_FAMILIES', path, mistakes } as const
    if (mistakes.length > 0) families.push({ name, settings: null, problem, readable })
    else families.push({ name, settings: { ...readable, name }, problem: null })
  }
  const lineOf = (family: string, key?: string) =>
    written.find(({ name }) => name === family)?.lineOf(key) ?? 1
  return { path, families, lineOf, secretVariables: [...new Set(written.flatMap(variablesIn))] }
}

/** Where a family's own value is wrong, that of the defaults is left. */
const readableText = ({ text, defaults, mistakes }: FamilyText): SettingsText => {
  if (mistakes.length === 0) return text
  const values: Readonly<Record<string, unknown>> = text
  const entries = Object.values(SETTINGS)
    .filter(({ key, schema }) => schema.safeParse(values[key]).success)
    .map(({ key }) => [key, values[key]] as const)
    .filter(([key, value]) => tryOrNull(() => parseSettings({ [key]: value })) !== null)
  return { ...defaults, ...Object.fromEntries(entries) }
}

const variablesIn = ({ text, defaults, mistakes }: FamilyText): readonly string[] => [
  ...secretVariablesOf(parseSettings(defaults)),
  ...(mistakes.length === 0 ? secretVariablesOf(parseSettings(text)) : guessVariables(text)),
]

/** It looks below every key, since the key of a password may be the misspelled one. */
const guessVariables = (text: object): readonly string[] =>
  Object.values(text)
    .flat()
    .filter((value) => typeof value === 'string')
    .map((value) => /(?:^|[=:])env:(\w+)/.exec(value)?.[1])
    .filter((name) => name !== undefined)

/**
 * Two families that share a cluster must have the same clusters. They then differ in their users.
 * The mistake is the later one's, so that adding a family can't stop one that works.
 */
const findOverlap = (settings: Settings, earlier: readonly FamilyEntry[]) => {
  const own = clusterIdsIn(settings)
  for (const other of earlier) {
    const others = clusterIdsIn(other.settings ?? {})
    const clusterId = own.find((id) => others.includes(id))
    const areSame = own.every((id) => others.includes(id)) && others.every((id) => own.includes(id))
    if (clusterId !== undefined && !areSame) return { other: other.name, clusterId }
  }
  return null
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
 * Finds one family of a file, which may have a mistake.
 * @throws {LockstepError} `UNKNOWN_FAMILY`
 */
export const entryNamed = ({ path, families }: FamiliesFile, name: string): FamilyEntry => {
  const found = families.find((family) => family.name === name)
  if (found !== undefined) return found
  const known = families.map((family) => family.name)
  throw new LockstepError({ code: 'UNKNOWN_FAMILY', path, name, known })
}

/**
 * Finds the settings of one family of a file.
 * @throws {LockstepError} `UNKNOWN_FAMILY`, `BAD_FAMILIES`
 */
export const familyNamed = (file: FamiliesFile, name: string): NamedSettings => {
  const { settings, problem } = entryNamed(file, name)
  if (problem !== null) throw new LockstepError(problem)
  return settings
}

/**
 * Reads the settings of one family from `lockstep.yaml`.
 * @throws {LockstepError} as `readFamilies` and `familyNamed`
 */
export const readFamily = async (name: string, options?: FileOptions): Promise<NamedSettings> =>
  familyNamed(await readFamilies(options), name)

/** The families of a file, with what `findProblem` finds in their settings as a mistake too. */
export const withFurtherCheck = (
  { path, families, lineOf }: FamiliesFile,
  findProblem: (settings: Settings) => Problem | null,
): readonly FamilyEntry[] =>
  families.map((family) => {
    if (family.settings === null) return family
    const { name, settings: readable } = family
    const problem = findProblem(readable)
    if (problem === null) return family
    const line = lineOf(name, problem.code === 'PROMPT_IN_JOB' ? problem.setting : undefined)
    const mistakes = [{ kind: 'wrong-value', line, problem } as const]
    return { name, settings: null, problem: { code: 'BAD_FAMILIES', path, mistakes }, readable }
  })
