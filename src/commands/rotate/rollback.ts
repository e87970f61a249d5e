import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { flagsOf } from '../../cli/options/flags.js'
import { ResumeCommand } from '../../cli/rotate/resume-command.js'

export default class RotateRollback extends ResumeCommand {
  static override summary = 'Restore the old password of a rotation that has stopped.'
  static override description = `Sets the old password wherever it may have changed, and verifies it by login.
Once a new password is current, it's too late: lockstep then prints the rotation that restores the old one.

${exitCodes({
  0: 'rolled back, now or earlier',
  3: "no such rotation, or the old password isn't known",
  4: 'paused again',
  5: 'another process works on it',
  6: 'done with issues, or too late',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> payments --dry-run',
  ]
  static override args = familyArg
  static override flags = flagsOf('rotate rollback')

  async run() {
    return this.continueRotation('rollback', (await this.parse(RotateRollback)).flags)
  }
}
