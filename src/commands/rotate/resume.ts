import { RUN_EXIT_CODES } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { RunFollower } from '../../cli/progress/follow-run.js'

export default class RotateResume extends FamilyCommand {
  static override summary = 'Continue a rotation or repair that has stopped, on any host.'
  static override description = 'If a rollback has started, it continues the rollback.'
  static exitCodes = { ...RUN_EXIT_CODES, 3: 'no rotation' }
  static override examples = [
    'lockstep rotate resume payments',
    'lockstep rotate resume payments --skip eu-west-1',
  ]
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.userFlag,
    ...shared.adminFlags,
    'new-password': shared.passwordFlags['new-password'],
    ...shared.existingRotationFlags,
    ...shared.paceFlags,
    ...shared.runFlags,
    ...shared.createMissingFlag,
  }

  async run() {
    const { args, flags } = await this.parse(RotateResume)
    const { settings, choice } = await this.findRotation(args.family)
    const { newPasswords } = this.overrides
    const { document } = await new RunFollower(this.output, settings, flags).run((family) =>
      family.resume({ ...shared.runOptions(flags), ...choice, newPasswords }),
    )
    return document
  }
}
