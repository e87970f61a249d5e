import { failBack } from '../../dr/failback.js'
import { ChangeCommand, type ChangeOutput, EXIT_CODES } from '../../ui/change-command.js'
import { changeFlags, familyArg } from '../../ui/flags.js'
import { renderFamilyCheck } from '../../ui/views/check.js'

export default class FailBack extends ChangeCommand {
  static override summary = 'Bring a Region back after an outage: repair the family, and check it.'
  static override description =
    'It leaves alone a Region that works and still waits for a rotation. With CloudHSM CLI, the check names the keys that the returning Region lacks. Run it before applications start there.'
  static override examples = ['lockstep dr failback payments']
  static override args = { family: familyArg }
  static override flags = changeFlags

  async run(): Promise<ChangeOutput> {
    const { args, flags } = await this.parse(FailBack)
    const { family, request } = await this.prepareChange(args.family, flags)
    const failback = await failBack(family, request)
    const { outcome, check } = failback
    if (outcome === 'paused' || outcome === 'declined') return this.finishChange(failback)

    await this.operator.endProgress()
    this.operator.note('')
    const screen = check
      ? renderFamilyCheck(check)
      : 'The repair is done, but the check was interrupted.'
    this.log(screen)
    const overall = check?.state === 'ready' ? outcome : 'partial'
    this.outbox.send({ outcome: overall, code: null, lines: [screen] })
    process.exitCode = EXIT_CODES[overall]
    return failback
  }
}
