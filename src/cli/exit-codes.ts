/** The exit codes, as `docs/scripts.md` describes them. */
export const EXIT = {
  done: 0,
  unexpected: 1,
  usage: 2,
  refused: 3,
  paused: 4,
  locked: 5,
  issues: 6,
  interrupted: 130,
} as const

export type ExitCode = (typeof EXIT)[keyof typeof EXIT]

/**
 * By how much they need a person. Applications may be down after a pause or a bug. Issues and
 * mistakes stay until they're fixed, whereas the rest may pass with the next run.
 */
const WORST_FIRST: readonly ExitCode[] = [
  EXIT.paused,
  EXIT.unexpected,
  EXIT.issues,
  EXIT.usage,
  EXIT.refused,
  EXIT.locked,
  EXIT.interrupted,
  EXIT.done,
]

/** The exit code of a command that has rotated several families. */
export const worstExitCode = (codes: readonly ExitCode[]): ExitCode =>
  WORST_FIRST.find((code) => codes.includes(code)) ?? EXIT.done

/** Sorts exit codes so that the worst comes last. */
export const worstLast = (a: ExitCode, b: ExitCode): number =>
  WORST_FIRST.indexOf(b) - WORST_FIRST.indexOf(a)

/** What help says about the exit codes of a command that runs a rotation or a repair. */
export const RUN_EXIT_CODES = {
  0: 'done',
  3: 'nothing changed',
  4: 'paused',
  5: 'in use',
  6: 'done with issues',
}
