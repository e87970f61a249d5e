// The work of `lockstep init`: finds a group of clones, and adds them to lockstep.yaml as a family.
import { existsSync } from 'node:fs'
import { isMap, parseDocument, stringify } from 'yaml'
import { type Cluster, clusterArguments, formatCluster } from '../clusters/cluster.js'
import { CommandLine, type Hint, LockstepError, throwIfInterrupted } from '../common/errors.js'
import { readText, writeFileAtomically } from '../common/files.js'
import { formatUser, isReserved, parseUserRef } from '../common/hsm-user.js'
import { shellWord } from '../common/text.js'
import {
  type ChosenClusters,
  chooseClusters,
  type NamedClusters,
} from '../family/choose-clusters.js'
import { FAMILY_NAME } from '../family/yaml/schema.js'
import {
  namedFile,
  parseSettings,
  readSettingsFile,
  SETTINGS_FILE,
  SettingsMistake,
} from '../family/yaml/settings-file.js'

/** What `init` has written. */
export interface AddedFamily {
  readonly path: string
  readonly isNewFile: boolean
  readonly name: string
  /** The source first, and the clusters without HSMs last. */
  readonly clusters: readonly Cluster[]
  /** What to do next, in the form of an error's hints. */
  readonly next: readonly Hint[]
}

interface NewFamily {
  readonly name: string
  /** May be empty, in which case a person must fill in `users` afterward. */
  readonly users: readonly string[]
  readonly file?: string | undefined
}

const HEADER = `# docs/settings.md explains every key. Don't write passwords here.
version: 2
families:
`

const COMMENT_COLUMN = 30

/**
 * Finds a group of clones, and writes it as a family to a new or existing lockstep.yaml.
 * @throws {LockstepError} `USAGE`, `SETTINGS_INVALID`, `FILE_UNUSABLE`, and those of
 *   `chooseClusters`
 */
export async function addFamily(search: NamedClusters, family: NewFamily): Promise<AddedFamily> {
  const { name, file } = family
  const users = family.users.map(parseUser)
  if (!FAMILY_NAME.test(name)) {
    throw new LockstepError('USAGE', "a family's name must be up to 64 letters, digits, - and _")
  }
  const path = namedFile(file) || SETTINGS_FILE
  const isNewFile = !existsSync(path)
  if (!isNewFile && (await readSettingsFile(file)).names.includes(name)) {
    throw new LockstepError('USAGE', `${path} already has a family named ${name}`, [
      'Choose another name, or edit the file.',
    ])
  }

  const chosen = await chooseClusters(search)
  throwIfInterrupted(search.operator.signal)
  const before = isNewFile ? HEADER : await readText(path)
  const keys = [...formatClusters(chosen), ...formatSettings(users, before)]
  const text = appendFamily(before, [`${toYaml(name)}:`, ...keys.map((line) => `  ${line}`)])
  requireUsable(text, path, family)
  await writeFileAtomically(path, text, isNewFile ? { mode: 0o644, exclusive: true } : {})

  const clusters = [...chosen.clusters, ...chosen.cold]
  const fileFlag = file === undefined ? '' : ` --file ${shellWord(file)}`
  const next = [
    'To check this host, your AWS access and every HSM:',
    new CommandLine(`lockstep doctor ${name}${fileFlag}`),
  ]
  if (users.length === 0) {
    next.unshift(
      `Fill in "users" in ${path}. To see the HSM users:`,
      new CommandLine(`lockstep users list ${clusterArguments(clusters)}`),
    )
  }
  return { path, isNewFile, name, clusters, next }
}

function parseUser(text: string): string {
  const user = parseUserRef(text)
  if (user !== null && !isReserved(user)) return formatUser(user)
  throw new LockstepError('USAGE', "--user must name an HSM user that AWS doesn't manage", [
    'Use NAME or CU:NAME, where NAME has up to 31 letters, digits and _.',
  ])
}

function formatClusters({ clusters, cold }: ChosenClusters): string[] {
  const [source, ...destinations] = clusters
  const isOneProfile = [...clusters, ...cold].every(({ profile }) => profile === source.profile)

  function entry(cluster: Cluster): string {
    if (isOneProfile || cluster.profile === null) return formatCluster(cluster)
    return toYaml({ cluster: formatCluster(cluster), profile: cluster.profile })
  }

  const lines = [commented(`source: ${entry(source)}`, 'the cluster that changes first')]
  if (destinations.length > 0) lines.push(commented('destinations:', 'its clones'))
  lines.push(...destinations.map((cluster) => `  - ${entry(cluster)}`))
  if (cold.length > 0) lines.push(commented('cold:', 'clones that usually have no HSMs'))
  lines.push(...cold.map((cluster) => `  - ${entry(cluster)}`))
  if (isOneProfile && source.profile !== null) lines.push(`profile: ${toYaml(source.profile)}`)
  return lines
}

/** Returns the lines for the usual keys, except those that the file's `defaults` already set. */
function formatSettings(users: readonly string[], file: string): string[] {
  const document = parseDocument(file)
  const usual = [
    ['admin', 'admin', 'the HSM admin who changes the passwords'],
    ['admin-password', 'prompt', 'or env:NAME, file:PATH, secretsmanager:NAME'],
    ['state', 'file:{family}.state', 'stores the passwords; or secretsmanager:NAME'],
    ['every', '90d', 'how often a rotation is due'],
  ] as const
  return [
    commented(`users: ${toYaml(users)}`, 'the HSM users to rotate'),
    ...usual
      .filter(([key]) => !document.hasIn(['defaults', key]))
      .map(([key, value, comment]) => commented(`${key}: ${value}`, comment)),
    commented('# secret: hsm/{family}/{user}', 'what applications read, in each Region'),
  ]
}

/**
 * Inserts a family's lines at the end of `families`. This edits the text directly, because writing
 * the parsed YAML document back would reformat the rest of the person's file.
 */
function appendFamily(text: string, family: readonly string[]): string {
  const families = parseDocument(text).get('families', true)
  const [start, , end] = (isMap(families) && families.range) || []
  const indent = / +$/.exec(text.slice(0, start))?.[0] ?? '  '
  // Comments and empty lines above the file's next key belong to that key.
  const before = text.slice(0, end).replace(/(\n(#.*)?)+$/, '')
  const lines = family.map((line) => `\n${indent}${line}`)
  return before + lines.join('') + (text.slice(before.length) || '\n')
}

/**
 * Checks that the new family is valid in the resulting file, before that file is written. For
 * example, sharing a user with an existing family would make both families unusable.
 */
function requireUsable(text: string, path: string, { name, users }: NewFamily): void {
  try {
    const file = parseSettings(text, path)
    if (users.length > 0) file.family(name)
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    const mistake = error instanceof SettingsMistake ? error.mistake : error.text
    throw new LockstepError(error.code, mistake.withPrefix(`can't add ${name} to ${path}: `), [
      'Choose another --user or --cluster, or add the family by hand.',
    ])
  }
}

function commented(line: string, comment: string): string {
  return `${line.padEnd(COMMENT_COLUMN)} # ${comment}`
}

function toYaml(value: unknown): string {
  return stringify(value, {
    collectionStyle: 'flow',
    flowCollectionPadding: false,
    lineWidth: 0,
  }).trimEnd()
}
