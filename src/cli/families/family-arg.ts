import { Args } from '@oclif/core'

/** The argument of commands that take a family's name in the place of flags. */
export const familyArg = {
  family: Args.string({
    description: 'Family in lockstep.yaml; its settings are the defaults of the flags',
    // Otherwise the command would wait for a name on stdin.
    ignoreStdin: true,
  }),
}

/** Advice wherever a family would say what is missing. */
export const FAMILY_NAMES = 'lockstep families list   name a family; to see which there are'

/** The default of `--file`. */
export const FAMILIES_FILE = 'lockstep.yaml'
