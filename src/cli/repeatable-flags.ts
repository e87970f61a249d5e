import type { Interfaces } from '@oclif/core'
import { tryOrNull } from '../common/errors.js'
import { isSettingKey, parseSettings } from '../family/settings.js'
import { readSecretForm } from '../secrets/secret-form.js'
import type { TypedFlag } from './command-line.js'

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
    .map(({ name, value }) =>
      value === undefined ? { name } : { name, value: hideUnset(value, env) },
    )

const isReadable = ({ name, value }: TypedFlag, flag?: Interfaces.FlagInput[string]): boolean => {
  // oclif has checked switches, numbers and choices.
  if (value === undefined || flag?.type !== 'option' || 'min' in flag) return true
  if (isSettingKey(name)) return tryOrNull(() => parseSettings({ [name]: value })) !== null
  if (flag.helpValue === 'SECRET') return readSecretForm(value) !== null
  return flag.helpValue !== 'file:PATH|command:CMD' || /^(file|command):/.test(value)
}

const hideUnset = (value: string, env: NodeJS.ProcessEnv): string =>
  value.replace(/(?<=^(?:[^=]*=|webhook:)?env:)\w+$/, (name) =>
    Object.hasOwn(env, name) ? name : 'NAME',
  )
