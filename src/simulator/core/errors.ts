import { closest, distance } from 'fastest-levenshtein'

/** An expected failure of a `lockstep-sim` command. */
export class SimulatorError extends Error {
  override readonly name = 'SimulatorError'

  /**
   * @param suggestions whole sentences; a command follows its sentence on a line of its own
   * @param exitCode 1 unexpected, 2 invalid input, 3 refused
   */
  constructor(
    readonly code: string,
    message: string,
    readonly suggestions: readonly string[] = [],
    readonly exitCode: 1 | 2 | 3 = 3,
  ) {
    super(message)
  }
}

/** Returns a `SimulatorError` unchanged, and converts any other error to the code `UNEXPECTED`. */
export function toSimulatorError(error: unknown): SimulatorError {
  return error instanceof SimulatorError
    ? error
    : new SimulatorError('UNEXPECTED', (error as Error).message, [], 1)
}

/** Returns the error for a wrong command line, with exit code 2. */
export function simulatorUsageError(
  message: string,
  ...suggestions: readonly string[]
): SimulatorError {
  return new SimulatorError('USAGE', message, suggestions, 2)
}

/** Returns a list that suggests the closest known name, or an empty list if none is close. */
export function didYouMean(input: string, knownNames: readonly string[]): readonly string[] {
  if (knownNames.length === 0) return []
  const name = closest(input, [...knownNames])
  return distance(input, name) <= Math.max(2, input.length / 3) ? [`Did you mean ${name}?`] : []
}

/** Returns an error's suggestions: the closest known name if there is one, and all valid names. */
export function suggestNames(input: string, knownNames: readonly string[]): readonly string[] {
  return [...didYouMean(input, knownNames), `Use one of: ${knownNames.join(', ')}.`]
}
