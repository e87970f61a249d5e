import { usageError } from '../../common/errors.js'
import { formatList } from '../../common/text.js'
import { optionNamed } from './table.js'

/**
 * Names all missing flags at once, and the command with their examples from the table.
 * @throws {OperatorError} `FLAG_MISSING` (exit 2)
 */
export function requireFlags<Flags extends object, Name extends keyof Flags & string>(
  flags: Flags,
  ...names: readonly Name[]
): asserts flags is Flags & { readonly [N in Name]-?: NonNullable<Flags[N]> } {
  const missing: readonly string[] = names.filter((name) => flags[name] === undefined)
  if (missing.length === 0) return
  const isOne = missing.length === 1
  const examples = Object.fromEntries(missing.map((name) => [name, optionNamed(name)?.example ?? 'prompt']))
  const message = `${formatList(missing.map((name) => `--${name}`))} ${isOne ? 'is' : 'are'} missing`
  const add = `${isOne ? 'it' : 'them'}, for example`
  const next = missing.includes('source')
    ? [
        { text: 'Name a family. To see them', command: 'lockstep families list' },
        { text: `Or add ${add}`, flags: examples },
      ]
    : [{ text: `Add ${add}`, flags: examples }]
  throw usageError('FLAG_MISSING', message, next)
}

/**
 * For a flag that has values for other clusters or users.
 * @param scope the cluster or user that needs one
 * @throws {OperatorError} `FLAG_MISSING` (exit 2)
 */
export const requireValueFor = <T>(value: T | undefined, name: string, scope: string): T => {
  if (value !== undefined) return value
  const next = [`Add it, for example --${name} ${scope}=${optionNamed(name)?.example}.`]
  throw usageError('FLAG_MISSING', `--${name} for ${scope} is missing`, next)
}
