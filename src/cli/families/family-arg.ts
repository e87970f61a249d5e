import { Args } from '@oclif/core'
import { shellWord } from '../../common/text.js'

/** The argument of commands that take a family's name instead of flags. */
export const familyArg = {
  family: Args.string({
    description: 'Family in lockstep.yaml',
    // Otherwise the command would wait for a name on stdin.
    ignoreStdin: true,
  }),
}

export const FAMILY_NAME = /^[\w-]+$/

/** The default of `--file`. */
export const FAMILIES_FILE = 'lockstep.yaml'

/** A command to paste that reads this families file. */
export const commandWithFile = (command: string, path: string): string =>
  `lockstep ${command}${path === (process.env['LOCKSTEP_FILE'] || FAMILIES_FILE) ? '' : ` --file ${shellWord(path)}`}`
