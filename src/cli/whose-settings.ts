import { readClusterRef } from '../domain/cluster.js'
import { userKey } from '../domain/hsm-user.js'
import { isUserText, parseUserRef } from '../domain/hsm-user-text.js'
import type { Settings } from '../domain/settings.js'
import { optionNamed } from './options/table.js'

/** What the command line says, and layers of defaults that are nearer. */
type Said = Readonly<Record<string, unknown>>

/** What is given for a single cluster or user leaves standing what the defaults say of the others. */
export const besidesTheGiven = (name: string, given: Said, settings: Settings): readonly string[] | null => {
  const others = textsOf(settings[name])
  if (optionNamed(name)?.per === undefined || others.length === 0) return null
  const own = name === 'admin-password' ? forTheNamed(given, settings) : textsOf(given[name])
  const scopes = own.map(scopeOf)
  return scopes.includes('') ? null : [...own, ...others.filter((text) => !scopes.includes(scopeOf(text)))]
}

/** Who names an officer of one cluster and a password means that officer, and not the one who works on the others. */
const forTheNamed = (given: Said, settings: Settings): readonly string[] => {
  const officers = textsOf(given['admin'])
  const passwords = textsOf(given['admin-password'])
  if (officers.length === 0 || officers.some(isForAll) || !textsOf(settings['admin']).some(isForAll)) return passwords
  return passwords.flatMap((text) =>
    isForAll(text) ? officers.map((officer) => `${scopeText(officer)}=${text}`) : text,
  )
}

/**
 * Defaults without what is somebody else's: an officer who is named now has another password than the officer who stands there,
 * and so has a user. A wrong one would cost a failed login on each HSM.
 */
export const withoutTheirs = (settings: Settings, said: Said): Settings => {
  const changed = {
    ...withoutOtherOfficers(settings, said),
    ...withoutOtherUsers(settings, said),
    ...withoutSkippedClusters(settings, said),
  }
  const all = Object.entries({ ...settings, ...changed })
  return Object.fromEntries(all.filter(([, setting]) => !Array.isArray(setting) || setting.length > 0))
}

/** `--leave-out` takes a cluster out of the family for this run. If that is the source, the first destination replaces it. */
const withoutSkippedClusters = (settings: Settings, said: Said): Settings => {
  const idOf = (text: string) => readClusterRef(text)?.clusterId
  const skipped = textsOf(said['skip']).map(idOf)
  if (skipped.length === 0) return {}
  const named = [...skipped, ...textsOf(said['source']).map(idOf)]
  const clusters = [...textsOf(settings['source']), ...textsOf(settings['destination'])].filter(
    (text) => !named.includes(idOf(text)),
  )
  const [source, ...destination] = [...textsOf(said['source']), ...clusters]
  return source === undefined ? {} : { source, destination }
}

const withoutOtherOfficers = (settings: Settings, said: Said): Settings => {
  const [before, named] = [textsOf(settings['admin']), textsOf(said['admin'])]
  if (before.length === 0 || named.length === 0) return {}
  const scopes = named.map(scopeOf)
  const after = scopes.includes('') ? named : [...named, ...before.filter((text) => !scopes.includes(scopeOf(text)))]
  const isTheSame = (scope: string) => officerAt(before, scope) === officerAt(after, scope)
  const left = (name: string) => textsOf(settings[name]).filter((text) => isTheSame(scopeOf(text)))
  // Of whom no password is known, it is asked for.
  const asked = named.filter((text) => !isForAll(text) && !isTheSame(scopeOf(text)))
  return {
    'admin-password': [...left('admin-password'), ...asked.map((text) => `${scopeText(text)}=prompt`)],
    'admin-mfa': left('admin-mfa'),
  }
}

const officerAt = (officers: readonly string[], scope: string): string | undefined => {
  const own = officers.find((text) => scopeOf(text) === scope) ?? officers.find(isForAll)
  return own?.slice(own.indexOf('=') + 1).toLowerCase()
}

const withoutOtherUsers = (settings: Settings, said: Said): Settings => {
  const [before, named] = [textsOf(settings['user']).map(nameOfUser), textsOf(said['user']).map(nameOfUser)]
  if (before.length === 0 || named.length === 0) return {}
  const hasStranger = named.some((user) => !before.includes(user))
  const isLeft = (text: string) =>
    isForAll(text) ? !hasStranger || text === 'prompt' || text === 'generate' : named.includes(scopeOf(text))
  const names = Object.keys(settings).filter((name) => optionNamed(name)?.per === 'USER')
  return Object.fromEntries(names.map((name) => [name, textsOf(settings[name]).filter(isLeft)]))
}

/** The cluster or the user that a value is for; empty where it is for all. */
const scopeOf = (text: string): string => {
  const scope = scopeText(text)
  if (isUserText(scope)) return nameOfUser(scope)
  return readClusterRef(scope)?.clusterId ?? ''
}

const isForAll = (text: string): boolean => scopeOf(text) === ''

const scopeText = (text: string): string => text.slice(0, Math.max(text.indexOf('='), 0))

const textsOf = (setting: unknown): readonly string[] => [setting ?? []].flat().map(String)

const nameOfUser = (text: string): string => (isUserText(text) ? userKey(parseUserRef(text)).toLowerCase() : text)
