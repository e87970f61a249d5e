import { EXIT } from '../../common/errors.js'
import { type Failover, failOver } from '../../dr/failover.js'
import { ChangeCommand, type ChangeOutput } from '../../ui/change-command.js'
import { exitCodeOf } from '../../ui/errors.js'
import { changeFlags, familyArg, regionFlag } from '../../ui/flags.js'
import { renderFailover, renderRemainingRegion } from '../../ui/views/failover.js'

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
    const { change } = failover
    if (change?.outcome === 'declined') return this.finishChange(change)

    await this.operator.endProgress()
    this.operator.note('')
    this.log(renderFailover(failover))
    process.exitCode = exitCodeAfter(failover)
    return failover
  }
}

function exitCodeAfter({ done, change, error }: Failover): number {
  if (error === null) return done ? EXIT.done : EXIT.doneWithIssues
  return change === null ? exitCodeOf(error) : EXIT.paused
}
