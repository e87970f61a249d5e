import { lstat } from 'node:fs/promises'
import { dirname, join, resolve } from 'node:path'
import { stringify } from 'yaml'
import {
  type Cluster,
  isDeleted,
  isEmpty,
  originalFirst,
  refOf,
  showCluster,
  showClusterRef,
} from '../../clusters/cluster.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'
import { LockstepError } from '../../common/errors.js'
import { FAMILY_NAME } from '../../family/file/schema.js'
import { parseSettings, type SettingsText } from '../../family/settings.js'
import { faultOf } from '../../host/files/file-error.js'
import { probeFolderOf, writeAtomically } from '../../host/files/write-atomically.js'
import { formatStoreForm } from '../../store/store-form.js'
import { commandWithFile } from '../command-line.js'
import type { Advice } from '../error-report.js'

/** A family that `families init` writes. */
export interface NewFamily {
  readonly name: string
  /** The source first, and the cold ones last. */
  readonly clusters: readonly Cluster[]
}

const DEFAULT_NAME = 'main'
const SCHEMA_FILE = 'lockstep.schema.json'

/**
 * Later commands need them to find the clusters. `--region` isn't kept, since it would hide clones
 * from a rotation.
 */
const AWS_KEYS = ['profile', 'role-arn', 'accounts', 'endpoint-url'] as const

/**
 * Checks what `families init` can check before it asks AWS.
 * @throws {LockstepError} `BAD_FAMILY_NAME`, `FAMILIES_EXIST`, `OUT_UNWRITABLE`
 */
export const checkNewFile = async (path: string, name = DEFAULT_NAME): Promise<void> => {
  if (!FAMILY_NAME.test(name)) throw new LockstepError({ code: 'BAD_FAMILY_NAME' })
  if (await lstat(path).catch(() => null)) throw new LockstepError({ code: 'FAMILIES_EXIST', path })
  await probeFolderOf(path).catch((error) => {
    throw unwritable(path, error)
  })
}

/**
 * One family for each group of clones that has HSMs. The largest gets the name, and the others a
 * number after it. Without a name, each gets its source's tag, unless another could have that name.
 * They are sorted by name.
 */
export const familiesIn = (
  { clusters, families }: Discovery,
  name?: string,
): readonly NewFamily[] => {
  const groups = families
    .map(({ clusterIds }) => clusters.filter((cluster) => clusterIds.includes(cluster.clusterId)))
    .filter((members) => members.some(hasHsms))
    .map((members) => [...members.filter(hasHsms).sort(originalFirst), ...members.filter(isEmpty)])
    .sort((a, b) => b.length - a.length)
  const base = name ?? DEFAULT_NAME
  const numbered = groups.map((members, index) => ({
    name: index === 0 ? base : `${base}-${index + 1}`,
    clusters: members,
  }))
  const named = name === undefined ? namedByTags(numbered) : numbered
  return named.toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
}

/** Case doesn't tell names apart, because some file systems would give them one store. */
const namedByTags = (families: readonly NewFamily[]): readonly NewFamily[] => {
  const names = families.flatMap(({ name, clusters }) => [name, clusters[0]?.nameTag])
  return families.map((family) => {
    const tag = family.clusters[0]?.nameTag
    if (tag === undefined) return family
    const alike = names.filter((name) => name?.toLowerCase() === tag.toLowerCase())
    return alike.length === 1 ? { ...family, name: tag } : family
  })
}

const hasHsms = (cluster: Cluster): boolean => cluster.hsms.length > 0 && !isDeleted(cluster)

/** What to do after `families init`. */
export const firstSteps = (path: string, family: string, hasUser: boolean) => {
  const step = (text: string, command: string) => ({
    text,
    command: commandWithFile(`${command} ${family}`, path),
  })
  return [
    ...(hasUser ? [] : [step(`Set "user" in ${path}. To see the HSM users`, 'users list')]),
    step(`${hasUser ? 'Check' : 'Then check'} this host, your AWS access and every HSM`, 'doctor'),
  ] satisfies Advice[]
}

/**
 * Writes the file, and its schema beside it.
 * @returns the path of the schema
 * @throws {LockstepError} `OUT_UNWRITABLE`
 */
export const writeNewFile = async (
  path: string,
  content: {
    readonly families: readonly NewFamily[]
    readonly given: SettingsText
    readonly schema: string
  },
): Promise<string> => {
  const { families, given, schema } = content
  const schemaPath = join(dirname(path), SCHEMA_FILE)
  // Typed paths are relative to the current folder, but those in the file are relative to the file.
  const settings = resolve(dirname(path)) === resolve() ? given : withAbsolutePaths(given)
  try {
    await writeAtomically(schemaPath, schema, { mode: 0o644 })
    await writeAtomically(path, formatFile(path, families, settings), {
      mode: 0o644,
      exclusive: true,
    })
  } catch (error) {
    throw unwritable(path, error)
  }
  return schemaPath
}

const withAbsolutePaths = (text: SettingsText): SettingsText => {
  const { store, accountsFile } = parseSettings(text, { folder: resolve() })
  return { ...text, store: store && formatStoreForm(store), accounts: accountsFile }
}

const unwritable = (path: string, error: unknown) =>
  new LockstepError({ code: 'OUT_UNWRITABLE', reason: 'families', path, fault: faultOf(error) })

const formatFile = (
  path: string,
  families: readonly NewFamily[],
  settings: SettingsText,
): string => {
  const { user, admin = 'admin', alternate, store, profile = [], accounts } = settings
  const hasOneProfile = [profile].flat().length === 1 && accounts === undefined
  const familyLines = ({ name, clusters }: NewFamily) => {
    const show = (cluster: Cluster) =>
      hasOneProfile ? showCluster(cluster) : showClusterRef(refOf(cluster))
    const [source, ...destinations] = clusters.filter(hasHsms).map(show)
    return [
      `  ${yamlOf(name)}:`,
      commented(`    source: ${yamlOf(source)}`, 'changed first'),
      ...listLines('destination', 'its clones', destinations),
      ...listLines('cold', 'clones that usually have no HSMs', clusters.filter(isEmpty).map(show)),
      user === undefined
        ? commented('    # user: [CU:app_crypto]', 'TODO: whose password changes')
        : commented(`    user: ${yamlOf(user)}`, 'whose password changes'),
      ...(alternate
        ? [commented('    alternate: true', 'applications move between the two users')]
        : []),
      commented(
        `    store: ${yamlOf(store ?? `file:${name}.age`)}`,
        store === undefined ? 'keeps the passwords; or secretsmanager:ID' : 'keeps the passwords',
      ),
    ]
  }
  return [
    `# yaml-language-server: $schema=./${SCHEMA_FILE}`,
    "# Keys are the flags of lockstep rotate start. Don't write passwords here.",
    'version: 1',
    'families:',
    ...families.flatMap(familyLines),
    commented('defaults:', 'for every family'),
    commented(`  admin: ${yamlOf(admin)}`, 'HSM admin who makes the change'),
    commented('  admin-password: prompt', 'or env:NAME, file:PATH, secretsmanager:ID'),
    '  new-password: generate',
    commented('  every: 90d', 'for rotate start --due and check'),
    ...AWS_KEYS.filter((key) => settings[key] !== undefined).map(
      (key) => `  ${key}: ${yamlOf(settings[key])}`,
    ),
    '# Check everything, then change the password:',
    `#   ${commandWithFile(`doctor ${families[0]?.name}`, path)}`,
    `#   ${commandWithFile(`rotate start ${families[0]?.name} --current-password prompt`, path)}`,
    '',
  ].join('\n')
}

const listLines = (key: string, comment: string, values: readonly string[]): readonly string[] =>
  values.length === 0
    ? []
    : [commented(`    ${key}:`, comment), ...values.map((value) => `      - ${yamlOf(value)}`)]

const COMMENT_COLUMN = 32

const commented = (line: string, comment: string): string =>
  `${line.padEnd(COMMENT_COLUMN)}  # ${comment}`

const yamlOf = (value: unknown): string =>
  stringify(value, {
    collectionStyle: 'flow',
    flowCollectionPadding: false,
    blockQuote: false,
    lineWidth: 0,
  }).trimEnd()
