import { dirname } from 'node:path'
import type { Place } from '../aws/aws.js'
import { resolvePath } from '../common/files.js'
import type { RegionName } from '../common/ids.js'
import type { Signer } from '../hsm/approvals/needs.js'
import type { FamilySettings, Member, PasswordSource, Receiver, StateLocation } from './family.js'
import { parsePasswordSource, splitKind } from './password-source.js'
import type { ClusterEntry, FamilyEntry } from './schema.js'

/** The name that replaces `{family}`, and the folder that paths are relative to. */
interface Scope {
  readonly name: string
  readonly folder: string
}

/**
 * Completes a family's entry: it replaces `{family}`, makes paths absolute, and gives each cluster
 * the family's settings where it has none of its own.
 * @param file is the absolute path of lockstep.yaml
 */
export function toSettings(name: string, entry: FamilyEntry, file: string): FamilySettings {
  const folder = dirname(file)
  const scope = { name, folder }
  const members = toMembers(entry, scope)
  const coldRegions = entry.cold.filter((cold) => typeof cold === 'string')
  return {
    name,
    file,
    identity: { profile: entry.profile, roleArn: entry['role-arn'] },
    members,
    regions: [...new Set([...members.map(({ region }) => region), ...coldRegions])],
    // The schema allows neither an empty list, nor another kind of state.
    users: entry.users as [...FamilySettings['users']],
    state: toSource(entry.state, scope) as StateLocation,
    secondAdmin: entry['second-admin'],
    adminState: entry['admin-state']
      ? (toSource(entry['admin-state'], scope) as StateLocation)
      : undefined,
    stateKey: toSource(entry['state-key'], scope),
    alternate: entry.alternate,
    secret: entry.secret?.replaceAll('{family}', name) ?? members[0].secret,
    hooks: { 'before-change': entry['before-change'], 'after-change': entry['after-change'] },
    stages: entry.stages,
    everyMs: entry.every,
    notify: entry.notify?.map((text) => toReceiver(text, scope)),
    bakeTimeMs: entry['bake-time'],
    waitForLogoutMs: entry['wait-for-logout'],
    signers: {
      approvers: toSigners(entry.approvers, scope),
      adminMfa: toSigners(entry['admin-mfa'], scope),
    },
    responseTimeoutMs: entry['response-timeout'],
    searchRegions: entry['search-regions'],
    utility: entry.alternate ? (entry.utility ?? 'cloudhsm-cli') : entry.utility,
    utilityPath: entry['utility-path'] && resolvePath(entry['utility-path'], folder),
    clientConfig: entry['client-config'] && resolvePath(entry['client-config'], folder),
  }
}

/** Returns the settings with which the two admins are rotated as users, or null without `admin-state`. */
export function settingsOfAdmins(settings: FamilySettings): FamilySettings | null {
  const { members, secondAdmin, adminState } = settings
  if (secondAdmin === undefined || adminState === undefined) return null
  return {
    ...settings,
    ofAdmins: true,
    users: [members[0].admin, secondAdmin],
    state: adminState,
    alternate: false,
    secret: undefined,
    hooks: { 'before-change': undefined, 'after-change': undefined },
    everyMs: undefined,
    bakeTimeMs: 0,
  }
}

/** An admin of a Region, with the identity that reads its password. */
export type AdminPlace = Place & Pick<Member, 'admin' | 'adminPassword'>

/** Says where a Region's admins get their passwords. A cluster that a copied backup starts has the source's. */
export function adminPlaces(settings: FamilySettings, region: RegionName): AdminPlace[] {
  const local = settings.members.filter((member) => member.region === region)
  if (local.length > 0) return local
  const [{ admin, adminPassword }] = settings.members
  return [{ ...placeOf(settings, region), admin, adminPassword }]
}

/** Returns the identity for a Region's state and secrets: its first cluster's, or else the family's. */
export function placeOf(settings: FamilySettings, region: RegionName): Place {
  const identity = settings.members.find((member) => member.region === region) ?? settings.identity
  return { region, profile: identity.profile, roleArn: identity.roleArn }
}

/** Returns the name of a Region's secret, which may still have `{user}`. It's undefined without `secret`. */
export function secretIn(
  { members, secret }: FamilySettings,
  region: RegionName,
): string | undefined {
  return secret && (members.find((member) => member.region === region)?.secret ?? secret)
}

/** Tells whether opening a family's state prompts for a passphrase. */
export function asksForPassphrase({
  state,
  stateKey,
}: Pick<FamilySettings, 'state' | 'stateKey'>): boolean {
  return state.kind === 'file' && stateKey.kind === 'prompt'
}

/** Tells whether two families have a cluster in common. */
export function shareCluster(one: FamilySettings, other: FamilySettings): boolean {
  const ids = one.members.map(({ clusterId }) => clusterId)
  return other.members.some(({ clusterId }) => ids.includes(clusterId))
}

function toMembers(entry: FamilyEntry, scope: Scope): FamilySettings['members'] {
  // Clusters that share this object share one prompt.
  const shared = toSource(entry['admin-password'], scope)

  function toMember(own: ClusterEntry, role: Member['role']): Member {
    return {
      ...own.cluster,
      role,
      profile: own.profile ?? entry.profile,
      roleArn: own['role-arn'] ?? entry['role-arn'],
      admin: own.admin ?? entry.admin,
      adminPassword: own['admin-password'] ? toSource(own['admin-password'], scope) : shared,
      secret: (own.secret ?? entry.secret)?.replaceAll('{family}', scope.name),
    }
  }

  const coldClusters = entry.cold.filter((cold) => typeof cold !== 'string')
  return [
    toMember(entry.source, 'source'),
    ...entry.destinations.map((cluster) => toMember(cluster, 'destination')),
    ...coldClusters.map((cluster) => toMember(cluster, 'cold')),
  ]
}

function toSource(text: string, { name, folder }: Scope): PasswordSource {
  return parsePasswordSource(text.replaceAll('{family}', name), folder)
}

function toSigners(entries: FamilyEntry['approvers'], { name, folder }: Scope): Signer[] {
  return Object.entries(entries ?? {}).map(([admin, { 'public-key': key, signer }]) => {
    const { kind, value } = splitKind<Signer['kind']>(signer.replaceAll('{family}', name))
    return {
      name: admin,
      publicKey: key.startsWith('-----') ? key : resolvePath(key, folder),
      kind,
      value: kind === 'command' ? value : resolvePath(value, folder),
    }
  })
}

function toReceiver(text: string, scope: Scope): Receiver {
  const { kind, value } = splitKind<Receiver['kind']>(text.replaceAll('{family}', scope.name))
  const hasSource = kind === 'webhook' && !value.startsWith('http')
  return { kind, value, urlSource: hasSource ? toSource(value, scope) : undefined }
}
