import { RecoveryFollower } from '../../cli/dr/follow-recovery.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import * as parse from '../../family/values.js'

export default class DrFailback extends FamilyCommand {
  static override summary = 'Take a lost Region back.'
  static override description =
    "Repairs its clusters, brings its secrets up to date, makes the home Region's the primaries again, and checks. Every Region must answer, unless --lost names it. Asks first. If it stops, run it again on any host."
  static exitCodes = {
    0: "all that isn't lost is ready or cold",
    3: 'nothing changed',
    4: 'stopped',
    6: 'done with issues',
  }
  static override examples = ['lockstep dr failback payments']
  static override args = shared.familyArg
  static override flags = {
    lost: shared.listFlag({ summary: 'A Region to do without', helpValue: 'REGION' }),
    ...shared.recoveryFlags,
  }

  async run() {
    const { args, flags } = await this.parse(DrFailback)
    const settings = await this.readFamily(args.family)
    const lost = flags.lost?.map((text) => parse.region(text, { setting: 'lost' }))
    const options = { ...shared.repairOptions(flags, this.overrides), lost }
    const follower = new RecoveryFollower(this.output, settings, flags)
    return follower.run((family) => family.failback(options))
  }
}
