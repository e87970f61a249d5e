import { FamilyCommand } from '../cli/family-command.js'
import { familiesArg, ignoredAllFlag, settingsFlags, skipFlag } from '../cli/flags.js'
import { renderError } from '../cli/views/errors.js'
import { renderStatus } from '../cli/views/status.js'
import { EXIT, exitCodeOf } from '../core/errors/errors.js'
import type { StatusReport } from '../status/status-report.js'
import { readStatusReport } from '../status/status-report.js'

/** Runs `lockstep status`. It exits with 3 if a Region's status can't be read. */
export default class ShowStatus extends FamilyCommand {
  static override summary = 'Show which password each Region has, and what to do next.'
  static override description = 'It shows what lockstep has recorded, without logging in to an HSM.'
  static override examples = ['lockstep status', 'lockstep status payments --json']
  static override args = { family: familiesArg }
  static override flags = {
    skip: skipFlag,
    all: ignoredAllFlag,
    ...settingsFlags,
  }

  async run(): Promise<StatusReport> {
    const { args, flags } = await this.parse(ShowStatus)
    this.aws.listingCache.enable()
    const selected = await this.openFamilies(args.family)
    const report = await readStatusReport(selected)
    const alternating = selected.opened.flatMap(({ settings }) =>
      settings.alternate ? settings.name : [],
    )
    const { families, errors } = report
    this.io.note(...errors.flatMap((error) => [...renderError(error), '']))
    const isSubset = families.length < (await this.readSettings()).names.length
    this.print(...renderStatus(families, flags.verbose, alternating, isSubset))
    const regions = families.flatMap((status) => status.regions)
    if (regions.some(({ state }) => state === 'unknown')) process.exitCode = EXIT.nothingChanged
    if (errors.length > 0) process.exitCode = exitCodeOf(errors[0])
    return report
  }
}
