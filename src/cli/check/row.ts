import type { Finding } from '../../check/findings.js'
import type { Settings } from '../../family/settings.js'
import type { Words } from '../catalog/row.js'
import { type CommandLine, type FlagChanges, formatCommand } from '../command-line.js'

/** How the check of one family was called. */
export interface Called {
  readonly line: CommandLine
  readonly settings: Settings
  /** The Region of the secret's primary, if that didn't answer. */
  readonly silentPrimary?: string | null
}

/** The words of one finding. */
export interface Row<F> {
  /** For the list of findings in the docs. */
  readonly meaning: string
  /** A few words for a list of families. By default, it's the message's first line. */
  why?(finding: F): string
  say(finding: F, called: Called): Words
}

/** A row for each of these findings. */
export type Rows<Codes> = { readonly [Code in Codes & string]: Row<Finding & { code: Code }> }

/** It says how to check, and means something else to the commands that change passwords. */
export const CHECK_ONLY = { 'current-password': false }

/** A command to paste, with those flags of the check that it takes too. */
export const command = ({ line }: Called, name: string, changes: FlagChanges = {}): string =>
  formatCommand(line, name, name === 'check' ? changes : { ...CHECK_ONLY, ...changes })

/**
 * The typed command, as advice repeats it. A check of one family must not replace the page or the
 * metrics of all, and each `--retry` may cost a failed login.
 */
export const forAdvice = (line: CommandLine): CommandLine => ({
  ...line,
  flags: line.flags.filter(({ name }) => !['format', 'out', 'retry'].includes(name)),
})
