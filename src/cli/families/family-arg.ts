import { Args } from '@oclif/core'

/** The argument of commands that take a family's name in the place of flags. */
export const familyArg = {
  family: Args.string({
    description: 'Family of the families file: what stands there are the defaults of the flags.',
    // Else the command would wait for somebody to write one into its stdin.
    ignoreStdin: true,
  }),
}

/** Advice wherever a family would say what is missing. */
export const FAMILY_NAMES = 'lockstep families list   shows names that may stand behind the command'

/** Where families are looked for when nobody says where. */
export const FAMILIES_FILE = 'lockstep.yaml'
