import type { Interfaces } from '@oclif/core'
import { hasEndpointVariable } from '../../aws/endpoint.js'
import { readClusterRef } from '../../clusters/cluster.js'
import { isUserText, parseUserRef, userKey } from '../../common/hsm-user.js'
import { secretVariable } from '../../host/shell/secret-variables.js'
import { optionNamed } from './table.js'

/**
 * Values of flags by their long names, as in `lockstep.yaml`. They are never secret: a SECRET only
 * names a source.
 */
export type Settings = Readonly<Record<string, Setting>>

export type Setting = string | number | boolean | readonly string[]

type Values = Readonly<Record<string, unknown>>

/**
 * Completes the values of a command's flags from a family.
 * @param typed what the command line and the environment set
 */
export const withDefaults = (
  flags: Interfaces.FlagInput,
  typed: Values,
  family: Settings,
): Values => {
  const values = { ...typed }
  for (const [name, flag] of Object.entries(flags)) {
    const defaults = [family[name] ?? []]
      .flat()
      .filter((value) => applies(name, String(value), typed, family))
    const isList = flag.type === 'option' && flag.multiple
    if (defaults.length === 0) continue
    if (name in typed)
      values[name] = isList ? merged(name, textsOf(typed[name]), textsOf(defaults)) : typed[name]
    else if (isList) values[name] = defaults
    // If the command takes one value and the family has several, the command line must choose.
    else if (defaults.length === 1) values[name] = defaults[0]
  }
  return values
}

/** A value for one cluster or user leaves the family's values for the others in place. */
const merged = (
  name: string,
  typed: readonly string[],
  defaults: readonly string[],
): readonly string[] => {
  const scopes = typed.map(scopeOf)
  if (optionNamed(name)?.per === undefined || scopes.includes(null)) return typed
  return [...typed, ...defaults.filter((text) => !scopes.includes(scopeOf(text)))]
}

/**
 * The family's passwords aren't tried for other admins or users, since each try would be a failed
 * login.
 */
const applies = (name: string, value: string, typed: Values, family: Settings): boolean => {
  const namesOthers = (flag: string) => {
    const own = textsOf(family[flag]).map(nameOf)
    return own.length > 0 && textsOf(typed[flag]).some((text) => !own.includes(nameOf(text)))
  }
  // This variable contains the passphrase itself, so it isn't the flag's `env`, but it has the same
  // precedence.
  if (name === 'store-passphrase') return !secretVariable('LOCKSTEP_STORE_PASSPHRASE')
  if (name === 'endpoint-url') return !hasEndpointVariable()
  if (name === 'admin-password' || name === 'admin-mfa') return !namesOthers('admin')
  if (optionNamed(name)?.per !== 'USER' || typed['user'] === undefined) return true
  const user = scopeOf(value)
  if (user !== null) return textsOf(typed['user']).map(nameOf).includes(user)
  return value === 'prompt' || value === 'generate' || !namesOthers('user')
}

/** The cluster or user before the `=`; null if the value is for all. */
const scopeOf = (text: string): string | null => {
  const scope = text.slice(0, Math.max(text.indexOf('='), 0))
  return isUserText(scope) ? nameOf(scope) : (readClusterRef(scope)?.clusterId ?? null)
}

const nameOf = (text: string): string =>
  (isUserText(text) ? userKey(parseUserRef(text)) : text).toLowerCase()

const textsOf = (setting: unknown): readonly string[] => [setting ?? []].flat().map(String)
