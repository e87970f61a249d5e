import { Flags } from '@oclif/core'
import { ChangeCommand } from '../cli/change-command.js'
import { changeFlags, currentPasswordFlag, familyArg } from '../cli/flags.js'
import { rehearsalKind, repairKind } from '../rotation/kinds/repair.js'
import { runChange } from '../rotation/run-change.js'

/** Runs `lockstep repair`, which with `--restart` is a rehearsal of the hooks. */
export default class Repair extends ChangeCommand {
  static override summary = 'Set the current password on every HSM again.'
  static override description =
    'Use it for a Region that was skipped, a cluster that was restored, or a user who is locked. If you have changed the password by hand, give it with --current-password. With --restart, it rehearses your hooks.'
  static override examples = [
    'lockstep repair payments',
    'lockstep repair payments --current-password prompt',
    'lockstep repair payments --restart',
  ]
  static override args = { family: familyArg }
  static override flags = {
    'current-password': currentPasswordFlag,
    restart: Flags.boolean({
      summary: 'Run the hooks in each stage, even if the password already works',
    }),
    ...changeFlags,
  }

  async run(): Promise<object> {
    const { args, flags } = await this.parse(Repair)
    const { restart, 'current-password': currentPasswords } = flags
    const kind = restart ? rehearsalKind({ currentPasswords }) : repairKind({ currentPasswords })
    return this.change(args.family, flags, (family, request) => runChange(family, kind, request))
  }
}
