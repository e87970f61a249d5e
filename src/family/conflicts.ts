import { sameName } from '../common/hsm-user.js'
import type { FamilySettings } from './family.js'
import { parseSecretSource } from './password-source.js'
import type { FamilyEntry } from './schema.js'
import { placeOf } from './settings.js'

/** A key whose value is well-formed, but doesn't fit the other settings. */
interface Conflict {
  readonly key: keyof FamilyEntry
  readonly message: string
}

/** One use of a secret, a folder or an HSM user. What lockstep changes can have no other use. */
interface Use {
  readonly key: keyof FamilyEntry
  /** It's equal for two uses of the same thing, and fit to be shown. */
  readonly thing: string
  readonly isReadOnly?: boolean
  /** This is the account of a secret's role, or else its profile, if the settings have one. */
  readonly account?: string | undefined
}

/** Finds the first conflict within a family, or between it and the file's other families. */
export function findConflict(
  family: FamilySettings,
  all: readonly FamilySettings[],
): Conflict | null {
  return findContradiction(family) ?? findCollision(family, all)
}

function findContradiction(family: FamilySettings): Conflict | null {
  const { members, users, alternate, secret, utility } = family
  const repeated = members.find((a) => a !== members.find((b) => a.clusterId === b.clusterId))
  if (repeated) {
    const key = repeated.role === 'cold' ? 'cold' : 'destinations'
    return { key, message: `${repeated.clusterId} is listed twice` }
  }
  if (users.some((a) => a !== users.find((b) => sameName(a.name, b.name)))) {
    return { key: 'users', message: 'a user is listed twice' }
  }
  if (users.some((user) => members.some(({ admin }) => sameName(admin.name, user.name)))) {
    return { key: 'users', message: "users can't have the admin who sets the passwords" }
  }
  if (alternate && (users.length !== 2 || users.some(({ type }) => type !== 'CU'))) {
    return { key: 'alternate', message: 'alternate needs exactly two crypto users' }
  }
  if (alternate && utility === 'cmu') {
    return { key: 'utility', message: "alternate needs cloudhsm-cli, to compare the users' keys" }
  }
  if (alternate && secret?.includes('{user}')) {
    return { key: 'secret', message: "secret can't have {user}, since alternating users share it" }
  }
  if (!alternate && users.length > 1 && secret?.includes('{user}') === false) {
    return { key: 'secret', message: 'secret needs {user}, since each user has its own' }
  }
  return null
}

function findCollision(family: FamilySettings, all: readonly FamilySettings[]): Conflict | null {
  const ownUses = listUses(family)
  for (const other of all) {
    for (const use of other === family ? ownUses : listUses(other)) {
      const own = ownUses.find((candidate) => collide(candidate, use))
      if (own === undefined) continue
      const otherKey = other === family ? use.key : `${use.key} of family ${other.name}`
      return { key: own.key, message: `${own.key} and ${otherKey} can't share ${own.thing}` }
    }
  }
  return null
}

function collide(a: Use, b: Use): boolean {
  if (a === b || a.thing !== b.thing || (a.isReadOnly && b.isReadOnly)) return false
  return a.account === undefined || b.account === undefined || a.account === b.account
}

function listUses(family: FamilySettings): Use[] {
  const { state, secret, users } = family
  const uses: Use[] = []
  const secrets = new Set(users.flatMap(({ name }) => secret?.replaceAll('{user}', name) ?? []))
  if (state.kind === 'file') uses.push({ key: 'state', thing: state.value })
  for (const region of family.regions) {
    const { roleArn, profile } = placeOf(family, region)
    const account = roleArn?.split(':')[4] ?? profile
    if (state.kind === 'secretsmanager') {
      uses.push({ key: 'state', thing: `${state.value} in ${region}`, account })
    }
    for (const name of secrets) uses.push({ key: 'secret', thing: `${name} in ${region}`, account })
  }
  for (const { clusterId, region, admin, adminPassword } of family.members) {
    for (const { name } of users) {
      uses.push({ key: 'users', thing: `${name.toLowerCase()} on ${clusterId}` })
    }
    uses.push({
      key: 'admin',
      thing: `${admin.name.toLowerCase()} on ${clusterId}`,
      isReadOnly: true,
    })
    if (adminPassword.kind !== 'secretsmanager') continue
    const source = parseSecretSource(adminPassword.value)
    // An ARN ends in the name, a hyphen and six random characters.
    const name = source.id.replace(/^arn:.*:secret:(.+?)(-\w{6})?$/, '$1')
    uses.push({
      key: 'admin-password',
      thing: `${name} in ${source.region ?? region}`,
      isReadOnly: true,
    })
  }
  return uses
}
