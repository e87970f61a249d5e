// Rebuilds the running command from its command line, so that a step can suggest it again.

import type { Interfaces } from '@oclif/core'
import type { RerunResult } from '../core/io/io.js'
import { type CommandName, type FlagValues, LockstepCommand } from '../core/steps/command.js'

/** How a command was started. */
interface Invocation {
  readonly name: CommandName
  /** All flags that the command accepts. */
  readonly declaredFlags: Interfaces.FlagInput
  readonly argv: readonly string[]
  /** The arguments and flags that oclif has found in `argv`, with their values as typed. */
  readonly tokens: Interfaces.ParserOutput['raw']
}

/**
 * Matches a password source that must not be printed, because it may contain the password itself:
 * any `command:`, and an `env:` whose value doesn't look like the name of a variable.
 */
const MAY_CONTAIN_PASSWORD = /command:|env:(?![A-Z_]+\d?$)/

/** Returns the command of an invocation with some flags added, as `Io.rerun` describes. */
export function buildRerun(
  { name, declaredFlags, argv, tokens }: Invocation,
  added: FlagValues,
): RerunResult {
  if (Object.keys(added).some((flag) => !(flag in declaredFlags)))
    return { type: 'flag-not-allowed' }
  if (argv.some((word) => MAY_CONTAIN_PASSWORD.test(word))) return { type: 'unsafe-to-suggest' }

  const args: string[] = []
  const flags: Record<string, string[] | true> = {}
  function addFlag(flag: string, value: string | readonly string[] | true): void {
    const earlierValues = Array.isArray(flags[flag]) ? flags[flag] : []
    const values = value === true || earlierValues.concat(value)
    // Naming a cluster twice leaves its clones out, so that repetition must stay.
    flags[flag] = values === true || flag === 'cluster' ? values : [...new Set(values)]
  }
  for (const token of tokens) {
    if (token.type === 'arg') args.push(token.input)
    else addFlag(token.flag, declaredFlags[token.flag]?.type === 'option' ? token.input : true)
  }

  // Pasting one --retry after another would lock the user, so no step repeats that flag.
  if (added['retry'] && flags['retry']) return { type: 'flag-not-allowed' }
  delete flags['retry']
  delete flags['yes']
  // Drop `--role-name`. `formatCommand` adds it back, except after `check`, whose role is read-only
  // and couldn't make a change.
  delete flags['role-name']
  for (const [flag, value] of Object.entries(added)) {
    if (value) addFlag(flag, value)
    else delete flags[flag]
  }
  return { type: 'command', command: new LockstepCommand(name, flags, args) }
}
