import { usageError } from '../../common/errors.js'
import { FAMILY_NAMES } from '../families/family-arg.js'

/** A flag a command cannot do without, asked for in our own words. */
export const requireFlag = <T>(value: T | undefined, flag: string, example: string): T => {
  if (value !== undefined) return value
  throw missing([[flag, example]])
}

/**
 * Flags a command cannot do without, all that are missing at once.
 * @param examples how each is given, by its name
 * @throws {OperatorError} `FLAG_MISSING` (exit 2)
 */
export const requireFlags = (
  flags: Readonly<Record<string, unknown>>,
  examples: Readonly<Record<string, string>>,
): void => {
  const absent = Object.entries(examples).filter(([name]) => flags[name] === undefined)
  if (absent.length === 0) return
  throw missing(absent.map(([name, example]) => [`--${name}`, `--${name} ${example}`]))
}

const missing = (flags: readonly (readonly [flag: string, example: string])[]) => {
  const names = flags.map(([flag]) => flag)
  const [last, ...others] = names.toReversed()
  const message =
    others.length === 0 ? `${last} is missing` : `${others.toReversed().join(', ')} and ${last} are missing`
  const examples = flags.map(([, example]) => example).join(' ')
  const advice = examples.startsWith('-') ? `Add it, for example: ${examples}` : examples
  return usageError(
    'FLAG_MISSING',
    message,
    names.includes('--source') ? [FAMILY_NAMES, `Or add ${examples}`] : [advice],
  )
}
