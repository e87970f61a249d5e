import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { RunFollower } from '../../cli/progress/follow-run.js'

export default class RotateRollback extends FamilyCommand {
  static override summary = 'Restore the old password of a rotation that has stopped.'
  static override description =
    'If the new password is already current, it prints the command that undoes that.'
  static exitCodes = {
    0: 'rolled back',
    3: 'not possible',
    4: 'paused',
    5: 'in use',
    6: 'issues, or too late',
  }
  static override examples = ['lockstep rotate rollback payments']
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.userFlag,
    ...shared.adminFlags,
    ...shared.existingRotationFlags,
    ...shared.runFlags,
  }

  async run() {
    const { args, flags } = await this.parse(RotateRollback)
    const { settings, choice } = await this.findRotation(args.family)
    const { document } = await new RunFollower(this.output, settings, flags).run((family) =>
      family.rollback({ ...shared.runOptions(flags), ...choice }),
    )
    return document
  }
}
