import { RUN_EXIT_CODES } from '../cli/exit-codes.js'
import { FamilyCommand } from '../cli/family-command.js'
import * as shared from '../cli/flags.js'
import { RunFollower } from '../cli/progress/follow-run.js'

export default class Repair extends FamilyCommand {
  static override summary = "Make every running cluster accept the store's current passwords."
  static override description =
    'Creates a missing user, unlocks it, sets its password and verifies it. Asks first.'
  static exitCodes = RUN_EXIT_CODES
  static override examples = ['lockstep repair payments', 'lockstep repair payments --dry-run']
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    ...shared.userFlag,
    ...shared.alternateFlag,
    ...shared.adminFlags,
    'current-password': shared.recoveryFlags['current-password'],
    ...shared.storeFlags,
    ...shared.runFlags,
    ...shared.discardFlag,
  }

  async run() {
    const { args, flags } = await this.parse(Repair)
    const settings = await this.readSettings(args.family)
    const options = shared.repairOptions(flags, this.overrides)
    const follower = new RunFollower(this.output, settings, flags)
    return follower.runNew((family) => family.repair(options))
  }
}
