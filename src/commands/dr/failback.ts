import { failBack } from '../../dr/failback.js'
import type { DrillRecord } from '../../dr/record-schema.js'
import { ChangeCommand } from '../../ui/change-command.js'
import { drillFlags, familyArg, recordFlags, regionFlag } from '../../ui/flags.js'
import { failbackView } from '../../ui/views/failover.js'

export default class FailBack extends ChangeCommand {
  static override summary = 'Bring a Region back after an outage: repair it, and check the family.'
  static override description =
    'Run it before applications start in the returning Region. It also repairs Regions that are cold or don\'t work, and leaves all others alone. With CloudHSM CLI, the check names the keys that the returning Region lacks, and "keys sync" copies them.'
  static override examples = [
    'lockstep dr failback payments --to us-east-1',
    'lockstep dr failback --all --to us-east-1 --reason DR-2027-Q1 --out drill.html',
  ]
  static override args = { family: familyArg }
  static override flags = {
    to: regionFlag({
      summary: 'Bring this Region back',
      multiple: true,
      delimiter: ',',
      required: true,
    }),
    ...drillFlags,
    ...recordFlags,
  }

  async run(): Promise<DrillRecord | undefined> {
    const { args, flags } = await this.parse(FailBack)
    await this.startRecording('failback', flags)
    const { families, request } = await this.prepareChange(args.family, flags)
    const endings = await failBack(families, { ...request, to: flags.to })
    return this.finish(endings, families, failbackView(flags.verbose))
  }
}
