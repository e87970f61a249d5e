import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { flagsOf } from '../../cli/options/flags.js'
import { ResumeCommand } from '../../cli/rotate/resume-command.js'

export default class RotateResume extends ResumeCommand {
  static override summary = 'Continue a rotation that has stopped, on any machine.'
  static override description = `Continues in the direction that the store has recorded.
With --new-password, it replaces a pending password that was lost, leaked or refused.

${exitCodes({
  0: 'done, now or earlier',
  3: 'no such rotation',
  4: 'paused again',
  5: 'another process works on it',
  6: 'done with issues',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> payments --skip eu-west-1',
  ]
  static override args = familyArg
  static override flags = flagsOf('rotate resume')

  async run() {
    return this.continueRotation('resume', (await this.parse(RotateResume)).flags)
  }
}
