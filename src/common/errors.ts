import { codeOf, type Problem } from './problems/problem.js'
import { hideCommand } from './text.js'

/**
 * Every error that isn't a bug. It has a code with facts, and never a secret. Its `message` only
 * lists them: the sentences and next commands are in `cli/catalog`.
 */
export class LockstepError extends Error {
  override readonly name = 'LockstepError'
  /** Further problems that were found at the same time. */
  readonly others: readonly Problem[]

  constructor(
    readonly problem: Problem,
    { others = [], cause }: { others?: readonly Problem[]; cause?: unknown } = {},
  ) {
    super(listFacts(problem), cause === undefined ? undefined : { cause })
    this.others = others
  }

  /** Upper-case words that scripts can test, such as `CLUSTER_NOT_FOUND`. */
  get code(): string {
    return codeOf(this.problem)
  }
}

const listFacts = ({ code, ...facts }: Problem): string => {
  const json = JSON.stringify(facts, (fact, value) => {
    if (typeof value !== 'string') return value
    return fact === 'command' ? 'CMD' : hideCommand(value)
  })
  return json === '{}' ? code : `${code} ${json}`
}

/** Whether something that was thrown is a `LockstepError` with one of these codes. */
export const hasCode = (error: unknown, ...codes: readonly Problem['code'][]): boolean =>
  error instanceof LockstepError && codes.some((code) => code === error.code)

/** Whether an action may continue after this error: it's neither a bug nor an interrupt. */
export const isSurvivable = (error: unknown): error is LockstepError =>
  error instanceof LockstepError && error.code !== 'INTERRUPTED'

/** Handles the error of something that an action can do without. It throws any that isn't survivable. */
export const nullIfSurvivable = (error: unknown): null => {
  if (isSurvivable(error)) return null
  throw error
}

/** The problem of something that was thrown. A bug is thrown again. */
export const problemOfError = (error: unknown): Problem => {
  if (error instanceof LockstepError) return error.problem
  throw error
}

/** Throws if there is any problem. */
export const stopAt = (problems: readonly Problem[]): void => {
  const [first, ...others] = new Map(
    problems.map((problem) => [JSON.stringify(problem), problem]),
  ).values()
  if (first !== undefined) throw new LockstepError(first, { others })
}

/** For a call whose error doesn't matter, or must not be shown. */
export const tryOrNull = <T>(call: () => T): T | null => {
  try {
    return call()
  } catch {
    return null
  }
}

/**
 * JSON that is nested thousands of levels deep overflows the stack of whatever compares or writes
 * it.
 */
const MAX_JSON_DEPTH = 64

const isWithinDepth = (json: unknown, depth: number): boolean =>
  typeof json !== 'object' ||
  json === null ||
  (depth > 0 && Object.values(json).every((value) => isWithinDepth(value, depth - 1)))

/**
 * Null if the text isn't JSON, or is nested too deeply. The parser's error is dropped because it
 * quotes the text.
 */
export const parseJson = (text: string): unknown => {
  const json: unknown = tryOrNull(() => JSON.parse(text))
  return isWithinDepth(json, MAX_JSON_DEPTH) ? json : null
}
