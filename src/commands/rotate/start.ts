import { ChangeCommand, type ChangeOutput } from '../../ui/change-command.js'
import {
  changeFlags,
  currentPasswordFlag,
  familyArg,
  pauseBeforeFlag,
  reasonFlag,
  userPasswordFlag,
} from '../../ui/flags.js'

export default class Start extends ChangeCommand {
  static override summary = "Change the passwords of a family's users on every HSM."
  static override description =
    'It shows the plan and asks. Then it stores the new password, sets and verifies it in stages, and publishes it.'
  static override examples = [
    'lockstep rotate start payments',
    'lockstep rotate start payments --dry-run',
    'lockstep rotate start payments --skip eu-west-1 --reason CHG-1234 --yes',
  ]
  static override args = { family: familyArg }
  static override flags = {
    ...changeFlags,
    'new-password': userPasswordFlag({
      summary: 'Read the new password from here instead of generating it, e.g. prompt',
      multiple: true,
    }),
    'current-password': currentPasswordFlag,
    'pause-before': pauseBeforeFlag,
    reason: reasonFlag,
  }

  async run(): Promise<ChangeOutput> {
    const { args, flags } = await this.parse(Start)
    return this.change(args.family, flags, {
      action: 'rotate',
      newPasswords: flags['new-password'],
      currentPasswords: flags['current-password'],
      pauseBefore: flags['pause-before'],
      reason: flags.reason,
    })
  }
}
