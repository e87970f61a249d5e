import { Flags } from '@oclif/core'
import { EXIT, hasCode } from '../common/errors.js'
import { ChangeCommand, type ChangeOutput } from '../ui/change-command.js'
import { changeFlags, currentPasswordFlag, familyArg } from '../ui/flags.js'

export default class Repair extends ChangeCommand {
  static override summary = 'Set the wanted password on every cluster, and publish it.'
  static override description =
    'Use it for a Region that was skipped, a cluster that was restored, or a user who is locked. With --current-password, it adopts a password that was changed by hand. With --restart, it rehearses your hooks.'
  static override examples = [
    'lockstep repair payments',
    'lockstep repair payments --current-password prompt',
    'lockstep repair payments --restart',
  ]
  static override args = { family: familyArg }
  static override flags = {
    ...changeFlags,
    'current-password': currentPasswordFlag,
    restart: Flags.boolean({
      summary: 'Run the hooks in each stage, even if the password already works',
    }),
  }

  async run(): Promise<ChangeOutput> {
    const { args, flags } = await this.parse(Repair)
    const { restart, 'current-password': currentPasswords } = flags
    // The usual advice names a plain repair or a resume, which would leave most Regions unrehearsed.
    const output = await this.change(args.family, flags, {
      action: 'repair',
      currentPasswords,
      restart,
    }).catch((error) => {
      throw restart && hasCode(error, 'PASSWORD_UNKNOWN', 'LOGIN_REFUSED')
        ? error.withHints('To rehearse, add --restart to that repair.')
        : error
    })
    if (restart && process.exitCode === EXIT.paused)
      this.operator.note('', 'To rehearse every Region, run "repair" with --restart again instead.')
    return output
  }
}
