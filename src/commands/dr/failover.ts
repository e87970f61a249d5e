import { type Failover, failOver } from '../../dr/failover.js'
import { ChangeCommand, type ChangeOutput, EXIT_CODES } from '../../ui/change-command.js'
import { exitCodeOf } from '../../ui/errors.js'
import { changeFlags, familyArg, regionFlag } from '../../ui/flags.js'
import { renderFailover, renderRemainingRegion, renderVerdict } from '../../ui/views/failover.js'

export default class FailOver extends ChangeCommand {
  static override summary = 'Find out which Regions work without a lost one, and repair the others.'
  static override description =
    "It never calls the lost Region, and usually changes nothing. For a cold Region, it prints AWS's commands that start it. It moves no traffic."
  static override examples = ['lockstep dr failover payments --lost us-east-1']
  static override args = { family: familyArg }
  static override flags = {
    lost: regionFlag({
      summary: 'Work without this Region',
      multiple: true,
      delimiter: ',',
      required: true,
    }),
    ...changeFlags,
  }

  async run(): Promise<Failover | ChangeOutput> {
    const { args, flags } = await this.parse(FailOver)
    const { family, request } = await this.prepareChange(args.family, flags)
    const failover = await failOver(family, {
      ...request,
      lost: flags.lost,
      onRegion: (region) => this.operator.note(renderRemainingRegion(region)),
    })
    const { change, error } = failover
    if (change?.outcome === 'declined') return this.finishChange(change)

    await this.operator.endProgress()
    this.operator.note('')
    this.log(renderFailover(failover))
    const outcome = outcomeOf(failover)
    const lines = [...renderVerdict(failover), ...(error ? [error.message] : [])]
    this.outbox.send({ outcome, code: error?.code ?? null, lines })
    process.exitCode = outcome === 'failed' ? exitCodeOf(error) : EXIT_CODES[outcome]
    return failover
  }
}

function outcomeOf({ done, change, error }: Failover): 'done' | 'partial' | 'failed' | 'paused' {
  if (error === null) return done ? 'done' : 'partial'
  return change === null ? 'failed' : 'paused'
}
