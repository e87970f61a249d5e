import { dirname } from 'node:path'
import { resolvePath } from '../../core/os/files.js'
import type { Signer } from '../../hsm/approvals/signers.js'
import { UNIVERSAL_UTILITY } from '../../hsm/client-config/installation.js'
import { type PasswordSource, parsePasswordSource, splitKind } from './password-source.js'
import type { ClusterEntry, FamilyEntry, LocalEntry } from './schema.js'
import type {
  ClusterOrRegionSettings,
  ClusterSettings,
  FamilySettings,
  Receiver,
} from './settings.js'
import { parseStateLocation } from './state-location.js'

/** The name that replaces `{family}`, and the folder that paths are relative to. */
interface ResolveContext {
  readonly name: string
  readonly folder: string
}

/**
 * Turns a family's entry in lockstep.yaml into its settings: replaces `{family}`, makes paths
 * absolute, and lets each cluster inherit the settings that it doesn't have itself.
 * @param file the absolute path of lockstep.yaml
 */
export function resolveSettings(name: string, entry: FamilyEntry, file: string): FamilySettings {
  const folder = dirname(file)
  const context = { name, folder }
  const { members, backupRegions } = toLocalSettings(entry, context, file)
  return {
    name,
    file,
    members,
    backupRegions,
    regions: [...new Set([...members, ...backupRegions].map(({ region }) => region))],
    // The cast is safe, since the schema rejects an empty `users`.
    users: entry.users as [...FamilySettings['users']],
    state: parseStateLocation(entry.state, folder),
    stateName: 'state',
    publishesTo: 'secret',
    secondAdmin: entry['second-admin'],
    adminState: entry['admin-state'] ? parseStateLocation(entry['admin-state'], folder) : undefined,
    stateKey: toSource(entry['state-key'], context),
    alternate: entry.alternate,
    secret: entry.secret?.replaceAll('{family}', name) ?? members[0].secret,
    hooks: { 'before-change': entry['before-change'], 'after-change': entry['after-change'] },
    stages: entry.stages,
    everyMs: entry.every,
    notify: entry.notify?.map((text) => toReceiver(text, context)),
    bakeTimeMs: entry['bake-time'],
    hookTimeoutMs: entry['hook-timeout'],
    waitForLogoutMs: entry['wait-for-logout'],
    signers: {
      approvers: toSigners(entry.approvers, context),
      adminMfa: toSigners(entry['admin-mfa'], context),
    },
    responseTimeoutMs: entry['response-timeout'],
    searchRegions: entry['search-regions'],
    utility: entry.alternate ? (entry.utility ?? UNIVERSAL_UTILITY) : entry.utility,
    utilityPath: entry['utility-path'] && resolvePath(entry['utility-path'], folder),
    clientConfig: entry['client-config'] && resolvePath(entry['client-config'], folder),
  }
}

function toLocalSettings(
  entry: FamilyEntry,
  context: ResolveContext,
  file: string,
): Pick<FamilySettings, 'members' | 'backupRegions'> {
  // Clusters that inherit `admin-password` all get this same object, which is how `AdminPasswords`
  // knows that one prompt covers them all.
  const familyAdmin = {
    admin: entry.admin,
    adminPassword: toSource(entry['admin-password'], context),
  }

  function inherit(
    local: LocalEntry,
    defaults: typeof familyAdmin,
  ): Omit<ClusterOrRegionSettings, 'region'> {
    const profile = local.profile ?? entry.profile
    const password = local['admin-password']
    return {
      profile,
      profileFile: profile && file,
      roleArn: local['role-arn'] ?? entry['role-arn'],
      admin: local.admin ?? defaults.admin,
      adminPassword: password ? toSource(password, context) : defaults.adminPassword,
      secret: (local.secret ?? entry.secret)?.replaceAll('{family}', context.name),
    }
  }

  function toMember(local: ClusterEntry, role: ClusterSettings['role']): ClusterSettings {
    return { ...local.cluster, role, ...inherit(local, familyAdmin) }
  }

  const source = toMember(entry.source, 'source')
  const members: FamilySettings['members'] = [
    source,
    ...entry.destinations.map((local) => toMember(local, 'destination')),
    ...entry.cold.filter((local) => 'cluster' in local).map((local) => toMember(local, 'cold')),
  ]
  // A cluster that is started from a copied backup has the source's admin.
  const backupRegions = entry.cold
    .filter((local) => 'region' in local)
    .filter(({ region }) => !members.some((member) => member.region === region))
    .map((local) => ({ region: local.region, ...inherit(local, source) }))
  return { members, backupRegions }
}

function toSource(text: string, { name, folder }: ResolveContext): PasswordSource {
  return parsePasswordSource(text.replaceAll('{family}', name), folder)
}

function toSigners(entries: FamilyEntry['approvers'], { name, folder }: ResolveContext): Signer[] {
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

function toReceiver(text: string, context: ResolveContext): Receiver {
  const { kind, value } = splitKind<Receiver['kind']>(text.replaceAll('{family}', context.name))
  const hasSource = kind === 'webhook' && !value.startsWith('http')
  return { kind, value, urlSource: hasSource ? toSource(value, context) : undefined }
}
