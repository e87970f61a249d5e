import { CommandLine } from '../../common/errors.js'
import { shellWord } from '../../common/text.js'
import { failOver, type RemainingRegion } from '../../dr/failover.js'
import type { DrillRecord } from '../../dr/record-schema.js'
import { ChangeCommand } from '../../ui/change-command.js'
import { drillFlags, familyArg, recordFlags, regionFlag } from '../../ui/flags.js'
import { marked } from '../../ui/lines.js'
import { renderFailovers, verdictOnRemaining } from '../../ui/views/failover.js'

export default class FailOver extends ChangeCommand {
  static override summary = 'Find out which Regions work without a lost one, and repair the others.'
  static override description =
    "It never calls the lost Region, and usually changes nothing. If you need a Region without HSMs, it prints AWS's commands that start it. It doesn't move your traffic."
  static override examples = [
    'lockstep dr failover payments --lost us-east-1',
    'lockstep dr failover --all --lost us-east-1 --reason DR-2027-Q1 --out drill.html',
  ]
  static override args = { family: familyArg }
  static override flags = {
    lost: regionFlag({
      summary: 'Work without this Region',
      multiple: true,
      delimiter: ',',
      required: true,
    }),
    ...drillFlags,
    ...recordFlags,
  }

  async run(): Promise<DrillRecord> {
    const { args, flags } = await this.parse(FailOver)
    const { lost, all, reason, out, file, verbose } = flags
    const kept = Object.entries({ reason, out, file }).map(
      ([name, value]) => value && `--${name} ${shellWord(value)}`,
    )
    function commandLine(command: string, ...own: string[]): CommandLine {
      return new CommandLine('lockstep', command, all ? '--all' : args.family, ...own, ...kept)
    }

    const recorder = await this.startRecording('failover', flags)
    const { families, request } = await this.prepareChange(args.family, flags)
    const onRegion = (region: RemainingRegion, family: string) => {
      const { tone, text } = verdictOnRemaining(region)
      this.operator.note(marked(tone, all ? `${family}: ${text}` : text))
      recorder.addStep({ family, type: 'region-checked', text })
    }
    const ends = await failOver(families, { ...request, lost, onRegion, commandLine })
    await this.finishRecoveries(ends, families, (all) => renderFailovers(all, verbose))
    return recorder.finish(ends)
  }
}
