// Writes a new family's lines into the text of lockstep.yaml.
import { isMap, parseDocument, stringify } from 'yaml'
import { type Cluster, formatCluster } from '../core/model/cluster.js'
import type { ChosenClusters } from '../discovery/choose-clusters.js'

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

/** Returns the text of lockstep.yaml with one more family. */
export function withFamily(text: string, family: NewFamily, chosen: ChosenClusters): string {
  const keys = [...formatClusters(chosen), ...formatSettings(family, text)]
  return appendFamily(text, [`${toYaml(family.name)}:`, ...keys.map((line) => `  ${line}`)])
}

/** Returns the YAML lines for `source`, `destinations`, `cold` and `profile`. */
function formatClusters({ clusters, cold }: ChosenClusters): string[] {
  const [source, ...destinations] = clusters
  const isOneProfile = [...clusters, ...cold].every(({ profile }) => profile === source.profile)

  function formatEntry(cluster: Cluster): string {
    if (isOneProfile || cluster.profile === null) return formatCluster(cluster)
    return toYaml({ cluster: formatCluster(cluster), profile: cluster.profile })
  }

  const lines = [withComment(`source: ${formatEntry(source)}`, 'the cluster that changes first')]
  if (destinations.length > 0) lines.push(withComment('destinations:', 'its clones'))
  lines.push(...destinations.map((cluster) => `  - ${formatEntry(cluster)}`))
  if (cold.length > 0) lines.push(withComment('cold:', 'clones that usually have no HSMs'))
  lines.push(...cold.map((cluster) => `  - ${formatEntry(cluster)}`))
  if (isOneProfile && source.profile !== null) lines.push(`profile: ${toYaml(source.profile)}`)
  return lines
}

/**
 * Returns the lines for the flags, and for the usual keys that the file's `defaults` don't set. A
 * key whose value `init` can't know is an example in a comment, so removing its `# ` turns it on.
 */
function formatSettings(
  { name, users, state, secret, alternate }: NewFamily,
  fileText: string,
): string[] {
  const document = parseDocument(fileText)

  function unlessDefault(key: string, usualValue: string): string | undefined {
    return document.hasIn(['defaults', key]) ? undefined : usualValue
  }

  const secretComment = 'what applications read, in each Region'
  const keys = [
    ['users', users, 'the HSM users to rotate'],
    ['alternate', alternate, 'they take turns, so applications keep running'],
    ['admin', unlessDefault('admin', 'admin'), 'the HSM admin who changes the passwords'],
    [
      'admin-password',
      unlessDefault('admin-password', 'prompt'),
      'or env:NAME, file:PATH, secretsmanager:NAME',
    ],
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
