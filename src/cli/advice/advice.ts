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

/** By flag: the values that replace the typed ones, `true` for a switch, or `false` to drop it. */
export type FlagChanges = Readonly<Record<string, string | readonly string[] | boolean>>

/**
 * What to do about an error: a sentence, a command to paste, or the typed command with other flags.
 * `text` introduces the command and gets a colon after it.
 */
export type Advice =
  | string
  | { readonly text: string; readonly command: string }
  | { readonly text: string; readonly flags: FlagChanges }
