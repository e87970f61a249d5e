import type { Interfaces } from '@oclif/core'
import { tryOrNull } from '../common/errors.js'
import { looksLikePlace } from '../common/ids.js'
import { isSettingKey, parseSettings } from '../family/settings.js'
import type { TypedFlag } from './command-line.js'
import type { Readable } from './flags.js'

/** Any URL may be a secret, as those of chat services are. */
export const isLiteralWebhook = ({ name, value = '' }: TypedFlag): boolean =>
  name === 'notify' && /^webhook:https?:/i.test(value)

/**
 * The typed flags that printed commands may repeat. A value that can't be read is left out, since
 * it may be a misplaced password. So is the name of a variable that isn't set, as in
 * `env:$PASSWORD`.
 */
export const repeatableFlags = (
  typed: readonly TypedFlag[],
  declared: Interfaces.FlagInput,
  env: NodeJS.ProcessEnv,
): readonly TypedFlag[] =>
  typed
    .filter((flag) => !isLiteralWebhook(flag) && isReadable(flag, declared[flag.name]))
    .map(({ name, value }) => {
      if (value === undefined) return { name }
      return { name, value: placeholderFor(name, value, declared[name]) ?? hideUnset(value, env) }
    })

/**
 * These values are read too late to be refused first. Leaving one out would change what the command
 * does: without its `--to`, a replication reaches every cluster.
 */
const placeholderFor = (name: string, value: string, flag?: Interfaces.FlagInput[string]) => {
  if (name === 'store-recipient') return value.startsWith('age1') ? null : 'KEY'
  const takesPlace = flag?.type === 'option' && flag.helpValue?.includes('CLUSTER')
  return takesPlace && !isSettingKey(name) && !looksLikePlace(value) ? 'CLUSTER' : null
}

const isReadable = ({ name, value }: TypedFlag, flag?: Interfaces.FlagInput[string]): boolean => {
  // oclif has checked switches, numbers and choices.
  if (value === undefined || flag?.type !== 'option' || 'min' in flag) return true
  if (isSettingKey(name)) return tryOrNull(() => parseSettings({ [name]: value })) !== null
  return (flag as Partial<Readable>).isReadable?.(value) ?? true
}

const hideUnset = (value: string, env: NodeJS.ProcessEnv): string =>
  value.replace(/(?<=^(?:[^=]*=|webhook:)?env:)\w+$/, (name) =>
    Object.hasOwn(env, name) ? name : 'NAME',
  )
