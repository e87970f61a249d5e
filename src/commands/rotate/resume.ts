import { ChangeCommand, type ChangeOutput } from '../../ui/change-command.js'
import { changeFlags, familyArg, pauseBeforeFlag } from '../../ui/flags.js'

export default class Resume extends ChangeCommand {
  static override summary = 'Finish a change that has paused or was killed.'
  static override description =
    'It sets the wanted password on every cluster again, and makes no new one.'
  static override examples = [
    'lockstep rotate resume payments',
    'lockstep rotate resume payments --pause-before ap-southeast-2',
  ]
  static override args = { family: familyArg }
  static override flags = { ...changeFlags, 'pause-before': pauseBeforeFlag }

  async run(): Promise<ChangeOutput> {
    const { args, flags } = await this.parse(Resume)
    return this.change(args.family, flags, { action: 'repair', pauseBefore: flags['pause-before'] })
  }
}
