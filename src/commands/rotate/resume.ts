import { resumeKind } from '../../rotation/kinds/repair.js'
import { ChangeCommand, type ChangeOutput } from '../../ui/change-command.js'
import { changeFlags, familyArg, pauseBeforeFlag } from '../../ui/flags.js'

export default class Resume extends ChangeCommand {
  static override summary = 'Finish a change that has paused or was killed.'
  static override description =
    "It sets the password of that change on every cluster, and doesn't generate another one."
  static override examples = [
    'lockstep rotate resume payments',
    'lockstep rotate resume payments --pause-before ap-southeast-2',
  ]
  static override args = { family: familyArg }
  static override flags = { ...changeFlags, 'pause-before': pauseBeforeFlag }

  async run(): Promise<ChangeOutput> {
    const { args, flags } = await this.parse(Resume)
    return this.change(args.family, flags, resumeKind())
  }
}
