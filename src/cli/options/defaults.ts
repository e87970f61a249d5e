import type { Interfaces } from '@oclif/core'
import { secretVariable, takeMoreSecretVariables } from '../../adapters/shell/secret-variables.js'
import type { Setting, Settings } from '../../domain/settings.js'
import { besidesTheGiven, withoutTheirs } from '../whose-settings.js'

type Values = Record<string, unknown>

/**
 * Completes the values of a command's flags from a family or a journal. Those were validated when they were read or typed.
 * @param typed what the command line and the environment set
 * @param layers the first one that has a setting wins
 */
export const withDefaults = (flags: Interfaces.FlagInput, typed: Values, layers: readonly Settings[]): Values => {
  takeMoreSecretVariables(layers.flatMap((layer) => Object.values(layer).flat().map(String)))
  let settings: Record<string, Setting> = {}
  for (const layer of layers) settings = { ...withoutTheirs(layer, { ...settings, ...typed }), ...settings }
  // This variable holds the passphrase itself, so it isn't the flag's `env`, but it has the same precedence.
  if (secretVariable('LOCKSTEP_STORE_PASSPHRASE')) delete settings['store-passphrase']

  const values = { ...typed }
  for (const [name, flag] of Object.entries(flags)) {
    const setting = settings[name]
    if (setting === undefined) continue
    const list = [setting].flat()
    if (name in typed) values[name] = besidesTheGiven(name, typed, settings) ?? typed[name]
    else if (flag.type === 'option' && flag.multiple) values[name] = list
    // If the command takes one value and the family has several, the command line must choose.
    else if (list.length === 1) values[name] = list[0]
  }
  return values
}
