import { Flags } from '@oclif/core'
import { RUN_EXIT_CODES } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { RunFollower } from '../../cli/progress/follow-run.js'

const {
  'before-change': _before,
  'after-change': _after,
  'admin-mfa': _adminMfa,
  'user-mfa': _userMfa,
  ...runFlags
} = shared.runFlags

export default class RotateAdmin extends FamilyCommand {
  static override summary = "Change the admin's password, through a second admin."
  static override description =
    "The two change each other's password. Asks first. If it stops, run it again."
  static exitCodes = RUN_EXIT_CODES
  static override examples = [
    'lockstep rotate admin payments',
    'lockstep rotate admin payments --dry-run',
  ]
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    ...shared.adminFlags,
    'second-admin': Flags.string({
      summary: "The other admin; created if it's missing",
      helpValue: 'NAME',
    }),
    'admin-store': Flags.string({ summary: 'Where to keep their passwords', helpValue: 'STORE' }),
    ...shared.storeKeyFlags,
    ...runFlags,
    // It's declared so that its refusal can say why.
    skip: shared.listFlag({
      summary: 'Refused: an admin changes on every running HSM',
      helpValue: 'HSM|CLUSTER|REGION',
      helpGroup: 'failures',
    }),
    ...shared.discardFlag,
  }

  async run() {
    const { args, flags } = await this.parse(RotateAdmin)
    const settings = await this.readSettings(args.family)
    const options = { ...shared.runOptions(flags), discardPending: flags['discard-pending'] }
    const follower = new RunFollower(this.output, settings, flags)
    return follower.runNew((family) => family.rotateAdmin(options))
  }
}
