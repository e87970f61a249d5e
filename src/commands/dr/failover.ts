import { RecoveryFollower } from '../../cli/dr/follow-recovery.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import * as parse from '../../family/values.js'

export default class DrFailover extends FamilyCommand {
  static override summary = 'Make a family work without a Region that is lost.'
  static override description =
    'Promotes a replica of each secret, ends an open rotation, and repairs and checks the other Regions. Asks first. If it stops, run it again on any host.'
  static exitCodes = {
    0: 'the other Regions are ready',
    3: 'nothing changed',
    4: 'stopped',
    6: 'a Region is cold or not ready',
  }
  static override examples = ['lockstep dr failover payments --lost us-east-1']
  static override args = shared.familyArg
  static override flags = {
    lost: shared.listFlag({ summary: 'The Region that is lost', helpValue: 'REGION' }),
    ...shared.recoveryFlags,
    ...shared.skipFlags,
  }

  async run() {
    const { args, flags } = await this.parse(DrFailover)
    const settings = await this.readFamily(args.family)
    this.requireFlags(flags, 'lost')
    const lost = flags.lost.map((text) => parse.region(text, { setting: 'lost' }))
    const options = { ...shared.repairOptions(flags, this.overrides), lost }
    const follower = new RecoveryFollower(this.output, settings, flags)
    return follower.run((family) => family.failover(options))
  }
}
