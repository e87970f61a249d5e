// Writes a new family's lines into the text of lockstep.yaml.
import { isDeepStrictEqual } from 'node:util'
import { isMap, parseDocument, stringify } from 'yaml'
import { type Cluster, formatCluster } from '../core/model/cluster.js'
import type { ChosenClusters, ClusterSelector } from '../discovery/choose-clusters.js'
import type { SettingsFile } from '../family/settings/settings-file.js'

/** The family that the flags of `init` describe. */
export interface NewFamily {
  readonly name: string
  /** The values of `--user`. Only a family that the file has already can do without them. */
  readonly users: readonly string[]
  readonly state?: string | undefined
  readonly secret?: string | undefined
  readonly alternate?: boolean | undefined
  readonly file?: string | undefined
}

/** The text of a new lockstep.yaml, before its first family. */
export const HEADER = `# docs/settings.md explains every key. Don't write passwords here.
families:
`

const COMMENT_COLUMN = 30

/** The key, the value and the comment of each hook. */
const HOOK_EXAMPLES = [
  ['before-change', './stop-apps', 'stops the applications in $LOCKSTEP_REGION'],
  ['after-change', './start-apps', 'starts them (see docs/applications.md)'],
] as const
const ALTERNATE_HOOK_EXAMPLES = [
  ['before-change', './stop-apps', 'runs only if a change needs downtime'],
  ['after-change', './roll-out', 'replaces the applications gradually'],
] as const

/** The clones that a search has found. */
interface FoundClones extends ChosenClusters {
  readonly search: ClusterSelector
}

type Defaults = SettingsFile['defaults']

/** A cluster or a cold Region in `defaults`, with the keys that it has for itself. */
type DefaultEntry = Readonly<Partial<Record<'cluster' | 'region' | 'profile' | 'secret', unknown>>>

/** Returns the text of lockstep.yaml with one more family, which repeats nothing of `defaults`. */
export function withFamily(
  text: string,
  defaults: Defaults,
  family: NewFamily,
  found: FoundClones,
): string {
  const keys = [...formatClusters(found, defaults), ...formatSettings(family, defaults)]
  return appendFamily(text, [`${toYaml(family.name)}:`, ...keys.map((line) => `  ${line}`)])
}

/**
 * Returns the YAML lines for `source`, `destinations`, `cold` and `profile`, unless the family can
 * inherit them. A cluster keeps the keys that `defaults` gives it, such as its own `secret`.
 */
function formatClusters(found: FoundClones, defaults: Defaults): string[] {
  const [source, ...destinations] = found.clusters
  const all = [...found.clusters, ...found.cold]
  const isOneProfile = all.every(({ profile }) => profile === source.profile)
  const profileLines =
    isOneProfile && source.profile !== null ? [`profile: ${toYaml(source.profile)}`] : []
  const defaultEntries = entriesOf(defaults, 'source', 'destinations', 'cold')

  function entryFor(cluster: Cluster): DefaultEntry {
    const name = formatCluster(cluster)
    const { secret, ...keys } = defaultEntries.find((entry) => entry.cluster === name) ?? {}
    return {
      cluster: name,
      ...keys,
      // A secret whose name has no placeholder belongs to an earlier family.
      ...(String(secret).includes('{') && { secret }),
      ...(!isOneProfile && cluster.profile !== null && { profile: cluster.profile }),
    }
  }

  const isInDefaults = (cluster: Cluster): boolean =>
    defaultEntries.some((entry) => isDeepStrictEqual(entry, entryFor(cluster)))
  if (all.every(isInDefaults) && fitsFlags(defaults, found)) return profileLines

  const backupRegions = defaultEntries.filter(
    (entry) => entry.region && all.every(({ region }) => region !== entry.region),
  )

  function formatList(key: string, entries: readonly DefaultEntry[], comment: string): string[] {
    // Without an empty list of its own, the family would inherit clusters that it wasn't meant to have.
    if (isDeepStrictEqual(entries, entriesOf(defaults, key))) return []
    const items = entries.map((entry) => `  - ${formatEntry(entry)}`)
    return [withComment(items.length > 0 ? `${key}:` : `${key}: []`, comment), ...items]
  }

  const cold = [...found.cold.map(entryFor), ...backupRegions]
  return [
    withComment(`source: ${formatEntry(entryFor(source))}`, 'the cluster that changes first'),
    ...formatList('destinations', destinations.map(entryFor), 'its clones'),
    ...formatList('cold', cold, 'clones that usually have no HSMs'),
    ...profileLines,
  ]
}

/**
 * Tells whether the clusters of `defaults` are what the flags ask for. Unless those have narrowed the
 * search, `defaults` may have more clusters than were found, such as those of another account.
 */
function fitsFlags(defaults: Defaults, { clusters, cold, search }: FoundClones): boolean {
  const [source] = entriesOf(defaults, 'source')
  if (source === undefined) return false
  if (search.refs.length > 0 && source.cluster !== formatCluster(clusters[0])) return false
  const clones = entriesOf(defaults, 'destinations', 'cold').filter(({ cluster }) => cluster)
  const isNarrow = search.refs.length > 1 || search.regions !== undefined
  return !isNarrow || 1 + clones.length === clusters.length + cold.length
}

/** Returns the entries of these keys of `defaults`, all in their long form. */
function entriesOf(defaults: Defaults, ...keys: string[]): DefaultEntry[] {
  return keys
    .flatMap((key) => defaults[key] ?? [])
    .map((entry) => {
      if (typeof entry !== 'string') return Object(entry)
      return entry.includes('/') ? { cluster: entry } : { region: entry }
    })
}

/** Formats an entry, in its short form if it has no keys of its own. */
function formatEntry(entry: DefaultEntry): string {
  const values = Object.values(entry)
  return toYaml(values.length === 1 ? values[0] : entry)
}

/**
 * Returns the lines for the flags, and for the usual keys that the file's `defaults` don't set. A
 * key that a family can do without is an example in a comment, so that later `defaults` apply.
 * Removing its `# ` turns it on.
 */
function formatSettings(
  { name, users, state, secret, alternate }: NewFamily,
  defaults: Defaults,
): string[] {
  function unlessDefault(key: string, usualValue: string): string | undefined {
    return key in defaults ? undefined : usualValue
  }

  const secretComment = 'what applications read, in each Region'
  const keys = [
    ['users', users, 'the HSM users to rotate'],
    ['alternate', alternate, 'they take turns, so applications keep running'],
    [
      'state',
      state ?? unlessDefault('state', `secretsmanager:lockstep/${name}`),
      'where lockstep keeps passwords',
    ],
    ['every', unlessDefault('every', '90d'), 'how often a rotation is due'],
    ['secret', secret, secretComment],
  ] as const
  const lines = keys.flatMap(([key, value, comment]) =>
    value ? withComment(`${key}: ${toYaml(value)}`, comment) : [],
  )
  const examples = [
    ['admin', 'admin', 'the HSM admin who changes the passwords'],
    ['admin-password', 'prompt', 'or env:NAME, file:PATH, secretsmanager:NAME'],
    ['secret', !secret && `hsm/${name}${alternate ? '' : '/{user}'}`, secretComment],
    ...(alternate ? ALTERNATE_HOOK_EXAMPLES : HOOK_EXAMPLES),
  ] as const
  const commented = examples.flatMap(([key, value, comment]) =>
    value && unlessDefault(key, value) ? withComment(`# ${key}: ${value}`, comment) : [],
  )
  return [...lines, ...commented]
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

function withComment(line: string, comment: string): string {
  return `${line.padEnd(COMMENT_COLUMN)} # ${comment}`
}

function toYaml(value: unknown): string {
  return stringify(value, {
    collectionStyle: 'flow',
    flowCollectionPadding: false,
    lineWidth: 0,
  }).trimEnd()
}
