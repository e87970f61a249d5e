import { dirname } from 'node:path'
import { UNIVERSAL_UTILITY } from '../../client-config/installation.js'
import { resolvePath } from '../../common/files.js'
import type { Signer } from '../../hsm/approvals/signers.js'
import { type PasswordSource, parsePasswordSource, splitKind } from '../password-source.js'
import type { FamilySettings, Member, Receiver, StateLocation } from '../settings.js'
import type { ClusterEntry, FamilyEntry } from './schema.js'

/** The name that replaces `{family}`, and the folder that paths are relative to. */
interface Scope {
  readonly name: string
  readonly folder: string
}

/**
 * Turns a family's entry in lockstep.yaml into its settings: replaces `{family}`, makes paths
 * absolute, and lets each cluster inherit the settings that it doesn't have itself.
 * @param file the absolute path of lockstep.yaml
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
    // The casts are safe: the schema rejects an empty `users`, and any other kind of state.
    users: entry.users as [...FamilySettings['users']],
    state: toSource(entry.state, scope) as StateLocation,
    stateName: 'state',
    publishesTo: 'secret',
    repairedBy: 'repair',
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
    utility: entry.alternate ? (entry.utility ?? UNIVERSAL_UTILITY) : entry.utility,
    utilityPath: entry['utility-path'] && resolvePath(entry['utility-path'], folder),
    clientConfig: entry['client-config'] && resolvePath(entry['client-config'], folder),
  }
}

function toMembers(entry: FamilyEntry, scope: Scope): FamilySettings['members'] {
  // Clusters that inherit `admin-password` all get this same object, which is how `AdminPasswords`
  // knows that one prompt covers them all.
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
