import type { ClusterRef } from '../clusters/cluster.js'
import { type HsmUserRef, sameUser } from '../common/hsm-user.js'
import type { NewPasswordForm } from '../secrets/secret-form.js'
import { clustersOf } from './members.js'
import type { Settings } from './settings.js'
import type { ForCluster, ForUser } from './values.js'

/**
 * Changes a family's settings for one run. An override replaces a whole list, unless all its values
 * are for single clusters or users. The family's passwords are never tried for other admins or
 * users, since each try would be a failed login.
 */
export const withOverrides = (family: Settings, overrides: Settings): Settings => {
  const admins = merge(family.admins, overrides.admins, clusterOf)
  // A family that names no admin has its passwords for whichever is named later.
  const hasOwnAdmins = family.admins === undefined || areSameAdmins(family.admins, admins ?? [])
  const ofAdmins = <Value>(own?: readonly ForCluster<Value>[]) => (hasOwnAdmins ? own : undefined)
  const ofUsers = <Form extends NewPasswordForm>(own?: readonly ForUser<Form>[]) =>
    own?.filter((password) => appliesTo(overrides.users, password, family))
  const lists = {
    destinations: overrides.destinations ?? except(family.destinations, overrides.cold),
    cold: overrides.cold ?? except(family.cold, clustersOf(overrides)),
    admins,
    adminStore: overrides.adminStore ?? (hasOwnAdmins ? family.adminStore : undefined),
    adminPasswords: merge(ofAdmins(family.adminPasswords), overrides.adminPasswords, clusterOf),
    adminMfa: merge(ofAdmins(family.adminMfa), overrides.adminMfa, clusterOf),
    newPasswords: merge(ofUsers(family.newPasswords), overrides.newPasswords, userOf),
    currentPasswords: merge(ofUsers(family.currentPasswords), overrides.currentPasswords, userOf),
    userMfa: merge(
      family.userMfa?.filter(({ user }) => includes(overrides.users ?? [user], user)),
      overrides.userMfa,
      userOf,
    ),
  }
  const merged = { ...family, ...overrides, ...lists, declared: family.declared ?? family }
  return Object.fromEntries(Object.entries(merged).filter(([, value]) => value !== undefined))
}

/** An override may move a cluster into `cold`, or out of it. */
const except = (own: readonly ClusterRef[] | undefined, moved: readonly ClusterRef[] = []) =>
  own?.filter(({ clusterId }) => !moved.some((other) => other.clusterId === clusterId))

const clusterOf = ({ cluster }: ForCluster<unknown>): string | null => cluster?.clusterId ?? null

const userOf = ({ user }: { readonly user: HsmUserRef | null }): string | null =>
  user?.name.toLowerCase() ?? null

const includes = (users: readonly HsmUserRef[], user: HsmUserRef): boolean =>
  users.some((other) => sameUser(other, user))

/** It returns undefined instead of an empty list, so that the setting counts as missing. */
const merge = <Item>(
  own: readonly Item[] = [],
  overrides: readonly Item[] = [],
  scopeOf: (item: Item) => string | null,
): readonly Item[] | undefined => {
  const scopes = overrides.map(scopeOf)
  const kept = scopes.includes(null) ? [] : own.filter((item) => !scopes.includes(scopeOf(item)))
  const merged = [...overrides, ...kept]
  return merged.length === 0 ? undefined : merged
}

type Admins = readonly ForCluster<HsmUserRef>[]

/** If a cluster's own admin is left out, the common admin would get that cluster's password. */
const areSameAdmins = (own: Admins, merged: Admins): boolean =>
  own.length === merged.length &&
  merged.every((admin) =>
    own.some(
      (other) => clusterOf(other) === clusterOf(admin) && sameUser(other.value, admin.value),
    ),
  )

/** @param users those that replace the family's, if any do */
const appliesTo = (
  users: readonly HsmUserRef[] | undefined,
  { user, value }: ForUser<NewPasswordForm>,
  family: Settings,
): boolean => {
  if (users === undefined) return true
  if (user !== null) return includes(users, user)
  if (value.kind === 'prompt' || value.kind === 'generate') return true
  return users.every((named) => includes(family.users ?? users, named))
}
