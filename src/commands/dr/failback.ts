import { failBack } from '../../dr/failback.js'
import type { DrillRecord } from '../../dr/record.js'
import { DrillCommand } from '../../ui/drill-command.js'
import { drillFlags, familyArg } from '../../ui/flags.js'
import { renderFailbacks } from '../../ui/views/failover.js'

export default class FailBack extends DrillCommand {
  static override summary = 'Bring a Region back after an outage: repair the family, and check it.'
  static override description =
    "Run it before applications start in the returning Region. If a rotation hasn't reached a working Region yet, that Region is left alone. With CloudHSM CLI, the check names the keys that the returning Region lacks."
  static override examples = [
    'lockstep dr failback payments',
    'lockstep dr failback --all --reason DR-2027-Q1 --out drill.html',
  ]
  static override args = { family: familyArg }
  static override flags = drillFlags

  async run(): Promise<DrillRecord> {
    const { args, flags } = await this.parse(FailBack)
    return this.drill('failback', args.family, flags, {
      run: (families, request) =>
        families.inTurn((family, skip) => failBack(family, { ...request, skip })),
      render: renderFailbacks,
    })
  }
}
