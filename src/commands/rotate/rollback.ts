import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { ResumeCommand } from '../../cli/rotate/resume-command.js'

export default class RotateRollback extends ResumeCommand {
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
  static override args = familyArg
  static override flags = flagsOf('rotate rollback')

  async run() {
    return this.continueRotation('rollback', (await this.parse(RotateRollback)).flags)
  }
}
