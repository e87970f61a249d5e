import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { ResumeCommand } from '../../cli/rotate/resume-command.js'

export default class RotateResume extends ResumeCommand {
  static override summary = 'Continue a rotation that has stopped, on any host.'
  static override description = 'If a rollback has started, it continues the rollback.'
  static exitCodes = {
    0: 'done',
    3: 'no rotation',
    4: 'paused',
    5: 'in use',
    6: 'done with issues',
  }
  static override examples = [
    'lockstep rotate resume payments',
    'lockstep rotate resume payments --skip eu-west-1',
  ]
  static override args = familyArg
  static override flags = flagsOf('rotate resume')

  async run() {
    return this.continueRotation('resume', (await this.parse(RotateResume)).flags)
  }
}
