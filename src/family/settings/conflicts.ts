// Finds the mistakes in lockstep.yaml that the schema can't: keys that contradict each other, and
// secrets, folders or HSM users that are used for two purposes.

import { accountOf, parseArn } from '../../aws/arn.js'
import type { Identity } from '../../aws/aws.js'
import { groupBy } from '../../core/collections.js'
import { Message } from '../../core/errors/errors.js'
import { sameName } from '../../core/model/hsm-user.js'
import { capabilitiesOf } from '../../hsm/api/capabilities.js'
import { parseSecretSource } from './password-source.js'
import type { FamilyEntry } from './schema.js'
import {
  clusterAndRegionSettingsOf,
  type FamilySettings,
  HOOK_NAMES,
  scopeOf,
  secretIn,
} from './settings.js'
import { STATE_KINDS, type StateLocation } from './state-location.js'

/** A key whose value is well-formed, but doesn't fit the other settings. */
interface Conflict {
  readonly key: keyof FamilyEntry
  readonly message: string | Message
}

/**
 * One use of a secret, a folder or an HSM user by a key of lockstep.yaml. A resource that lockstep
 * changes must not be used for anything else.
 */
interface ResourceUse {
  readonly key: keyof FamilyEntry
  /** The resource's name as shown in errors. Equal names mean the same resource. */
  readonly resource: string
  /** A name that lets uses by the same key share the resource. Without it, none may. */
  readonly group?: string
  /**
   * For a secret, the AWS account of its role, or else its profile. Secrets in different accounts,
   * such as production and staging, may have the same name.
   */
  readonly account?: string | undefined
}

/** A use of a resource, with the family whose key it is. */
interface IndexedUse extends ResourceUse {
  readonly family: FamilySettings
}

/** The uses of all resources in one lockstep.yaml. */
interface ResourceIndex {
  readonly byFamily: ReadonlyMap<FamilySettings, readonly IndexedUse[]>
  readonly byResource: ReadonlyMap<string, readonly IndexedUse[]>
}

const SHARING_RULE =
  'If lockstep rotates an admin, all families that use that admin must have the same clusters, admin, admin-password, second-admin and admin-state. To share those settings, move them to "defaults".'

/** Indexes what a file's families use, so that `findConflict` needn't compare every pair of them. */
export function indexResources(families: readonly FamilySettings[]): ResourceIndex {
  const uses = families.flatMap((family) => listUses(family).map((use) => ({ family, ...use })))
  return {
    byFamily: groupBy(uses, ({ family }) => family),
    byResource: groupBy(uses, ({ resource }) => resource),
  }
}

/** Finds the first conflict within a family, or between it and the file's other families. */
export function findConflict(family: FamilySettings, index: ResourceIndex): Conflict | null {
  return (
    findContradiction(family) ??
    findSecretMistake(family) ??
    findHookMistake(family) ??
    findStageMistake(family) ??
    findAdminContradiction(family) ??
    findCollision(family, index)
  )
}

function findContradiction(family: FamilySettings): Conflict | null {
  const { members, users, alternate, utility, utilityPath } = family
  const repeated = members.find((a) => a !== members.find((b) => a.clusterId === b.clusterId))
  if (repeated) {
    const key = repeated.role === 'cold' ? 'cold' : 'destinations'
    return { key, message: `${repeated.clusterId} is listed twice` }
  }
  if (users.some((a) => a !== users.find((b) => sameName(a.name, b.name)))) {
    return { key: 'users', message: 'a user is listed twice' }
  }
  if (users.some((user) => members.some(({ admin }) => sameName(admin.name, user.name)))) {
    return { key: 'users', message: "users can't include the admin who changes their passwords" }
  }
  if (alternate && (users.length !== 2 || users.some(({ type }) => type !== 'CU'))) {
    return { key: 'alternate', message: 'alternate needs exactly two crypto users' }
  }
  if (alternate && utility && !capabilitiesOf(utility).listsKeys) {
    return { key: 'utility', message: "alternate needs cloudhsm-cli, to compare the users' keys" }
  }
  if (utilityPath && !utility) {
    return {
      key: 'utility-path',
      message: 'utility-path needs utility, to say which program that is',
    }
  }
  return null
}

function findSecretMistake(family: FamilySettings): Conflict | null {
  const { members, users, alternate, secret } = family
  const key = 'secret'
  const localSecrets = clusterAndRegionSettingsOf(family).map((local) => local.secret)
  const names = [secret, ...localSecrets].flatMap((name) => name ?? [])
  if (alternate && names.some((name) => name.includes('{user}')))
    return {
      key,
      message: "secret can't contain {user}, because alternating users share one secret",
    }
  if (!alternate && users.length > 1 && names.some((name) => !name.includes('{user}'))) {
    const message = new Message(
      'secret must contain {user}, because each user needs a separate secret',
      'If applications already read this secret, you can keep its name: put the new user into a second family, with the same clusters and its own state and secret.',
      'If you have just removed "alternate", undo that edit, and follow "End alternating" in docs/change-a-family.md.',
    )
    return { key, message }
  }
  for (const member of members) {
    if (names.length > 0 && member.secret === undefined)
      return { key, message: `secret is missing for ${member.clusterId}` }
    if (members.some((peer) => peer.region === member.region && peer.secret !== member.secret))
      return { key, message: `the clusters in ${member.region} must have the same secret` }
  }
  return null
}

function findHookMistake({ hooks }: FamilySettings): Conflict | null {
  // This is a mistake even if hooks get no credentials today, since --profile would give them some.
  for (const key of HOOK_NAMES) {
    const hook = hooks[key] ?? ''
    // We search only the hook's own text, including its comments. A script or a kubeconfig that
    // sets AWS_PROFILE goes unnoticed, and may still act in lockstep's account.
    if (!/AWS_(DEFAULT_)?PROFILE=/.test(hook) || /unset .*AWS_ACCESS_KEY_ID/.test(hook)) continue
    const remedy =
      'A hook may get the credentials of lockstep, and the AWS CLI prefers those to AWS_PROFILE. Use "aws --profile NAME", or begin the hook with "unset AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_SESSION_TOKEN".'
    return { key, message: new Message(`${key} can't choose an account by AWS_PROFILE`, remedy) }
  }
  if (hooks['before-change'] === undefined || hooks['after-change']?.trim()) return null
  return {
    key: 'before-change',
    message: new Message(
      'before-change needs after-change',
      'Without it, a rotation would stop the applications in every Region, and start none again. To stop and start them by hand, remove before-change, and rotate with --pause-before.',
    ),
  }
}

function findStageMistake({ name, regions, stages = [] }: FamilySettings): Conflict | null {
  const stagedRegions = stages.flat()
  const unknownRegion = stagedRegions.find((region) => !regions.includes(region))
  if (unknownRegion)
    return {
      key: 'stages',
      message: `stages lists ${unknownRegion}, which isn't a Region of ${name}`,
    }
  const repeated = stagedRegions.find((region, index) => stagedRegions.indexOf(region) !== index)
  return repeated ? { key: 'stages', message: `stages lists ${repeated} twice` } : null
}

function findAdminContradiction(family: FamilySettings): Conflict | null {
  const { members, secondAdmin, adminState } = family
  if (secondAdmin === undefined)
    return adminState ? { key: 'admin-state', message: 'admin-state needs second-admin' } : null
  const key = 'second-admin'
  const { name } = members[0].admin
  if (adminState === undefined) return { key, message: 'second-admin needs admin-state' }
  if (sameName(name, secondAdmin.name))
    return { key, message: 'second-admin must differ from admin' }
  if (members.some(({ admin }) => !sameName(admin.name, name)))
    return { key, message: 'second-admin needs the same admin on every cluster' }
  return null
}

/** Finds a resource that a family uses, and that it or another family uses for something else. */
function findCollision(family: FamilySettings, index: ResourceIndex): Conflict | null {
  for (const ownUse of index.byFamily.get(family) ?? []) {
    const use = index.byResource.get(ownUse.resource)?.find((other) => collide(ownUse, other))
    // Of two keys in one family, the error points at the later use.
    if (use?.family === family) return describeCollision(use, ownUse)
    if (use) return describeCollision(ownUse, use)
  }
  return null
}

function describeCollision(ownUse: IndexedUse, use: IndexedUse): Conflict {
  const sharers =
    use.family !== ownUse.family
      ? `the families ${ownUse.family.name} (${ownUse.key}) and ${use.family.name} (${use.key})`
      : `${ownUse.key} and ${use.key}`
  const rule = ownUse.group && ownUse.key === use.key ? SHARING_RULE : ''
  return {
    key: ownUse.key,
    message: new Message(`${sharers} can't share ${ownUse.resource}`, rule),
  }
}

/** Tells whether two uses of one resource exclude each other. */
function collide(a: ResourceUse, b: ResourceUse): boolean {
  if (a === b) return false
  const mayShare = a.group !== undefined && a.group === b.group && a.key === b.key
  const mayBeOneAccount = !a.account || !b.account || a.account === b.account
  return mayBeOneAccount && !mayShare
}

function listUses(family: FamilySettings): ResourceUse[] {
  return [...listRegionUses(family), ...listClusterUses(family)]
}

function listRegionUses(family: FamilySettings): ResourceUse[] {
  const { state, users, adminState } = family
  const group = adminGroup(family)
  const uses: ResourceUse[] = []
  if (STATE_KINDS[state.kind].isOnHost) uses.push({ key: 'state', resource: resourceOf(state) })
  if (adminState && STATE_KINDS[adminState.kind].isOnHost)
    uses.push({ key: 'admin-state', resource: resourceOf(adminState), group })
  for (const region of family.regions) {
    const account = accountOrProfile(scopeOf(family, region))
    if (!STATE_KINDS[state.kind].isOnHost) {
      uses.push({ key: 'state', resource: `${resourceOf(state)} in ${region}`, account })
    }
    if (adminState && !STATE_KINDS[adminState.kind].isOnHost) {
      uses.push({
        key: 'admin-state',
        resource: `${resourceOf(adminState)} in ${region}`,
        account,
        group,
      })
    }
    const secret = secretIn(family, region)
    const secrets = new Set(users.flatMap(({ name }) => secret?.replaceAll('{user}', name) ?? []))
    for (const name of secrets)
      uses.push({ key: 'secret', resource: `${name} in ${region}`, account })
  }
  return uses
}

/** Names a state with its kind. A secret has only its name, so that it collides with other secrets. */
function resourceOf({ kind, value }: StateLocation): string {
  return STATE_KINDS[kind].isAwsSecret ? value : `${kind}:${value}`
}

function listClusterUses(family: FamilySettings): ResourceUse[] {
  const { users, secondAdmin } = family
  const group = adminGroup(family)
  const uses: ResourceUse[] = []
  for (const { clusterId, region, admin, adminPassword, ...identity } of family.members) {
    for (const { name } of users) {
      uses.push({ key: 'users', resource: `${name.toLowerCase()} on ${clusterId}` })
    }
    uses.push({ key: 'admin', resource: `${admin.name.toLowerCase()} on ${clusterId}`, group })
    if (secondAdmin) {
      uses.push({
        key: 'second-admin',
        resource: `${secondAdmin.name.toLowerCase()} on ${clusterId}`,
        group,
      })
    }
    if (adminPassword.kind !== 'secretsmanager') continue
    const source = parseSecretSource(adminPassword.value)
    // An ARN ends in the name, a hyphen and six random characters.
    const name = parseArn(source.id)?.resource.replace(/^secret:|-\w{6}$/g, '') ?? source.id
    uses.push({
      key: 'admin-password',
      resource: `${name} in ${source.region ?? region}`,
      account: source.region ? undefined : accountOrProfile(identity),
      group,
    })
  }
  return uses
}

/**
 * Returns a value that is equal for families that may share an admin. If lockstep rotates the
 * admin, their clusters and admin settings must all match. Otherwise, after `rotate admin`, one of
 * the families would log in with an outdated password, or with another admin's.
 */
function adminGroup({ members, secondAdmin, adminState }: FamilySettings): string {
  if (adminState === undefined) return 'never rotated'
  const clusters = members.map(({ clusterId, admin, adminPassword }) =>
    JSON.stringify([clusterId, admin, adminPassword]),
  )
  return JSON.stringify([clusters.sort(), secondAdmin, adminState])
}

function accountOrProfile({ roleArn, profile }: Identity): string | undefined {
  return accountOf(roleArn) ?? profile
}
