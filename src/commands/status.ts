import { EXIT } from '../common/errors.js'
import { readStatusReport, type StatusReport } from '../regions/status-report.js'
import { BaseCommand } from '../ui/base-command.js'
import { exitCodeOf, renderError } from '../ui/errors.js'
import { familiesArg, fileFlag, formatFlag, outFlag, skipFlag, verboseFlag } from '../ui/flags.js'
import { renderStatus } from '../ui/views/status.js'
import { renderStatusPage } from '../ui/views/status-page.js'

export default class ShowStatus extends BaseCommand {
  static override summary = 'Show which password each cluster last accepted, and what to do next.'
  static override description =
    'It reads the state, needs no HSM, and changes nothing. --verbose adds the history. As HTML, it is a report for auditors.'
  static override examples = ['lockstep status', 'lockstep status payments --out report.html']
  static override args = { family: familiesArg }
  static override flags = {
    format: formatFlag({ options: ['table', 'json', 'html'] }),
    out: outFlag,
    skip: skipFlag,
    file: fileFlag,
    verbose: verboseFlag,
  }

  async run(): Promise<StatusReport> {
    const { args, flags } = await this.parse(ShowStatus)
    const report = await readStatusReport(
      await this.familyNames(args.family),
      (name) => this.openFamily(name),
      { skip: flags.skip, signal: this.operator.signal },
    )
    const { families, errors } = report
    await this.writeReport(report, {
      table: () => families.map((status) => renderStatus(status, flags)).join('\n\n'),
      html: () => renderStatusPage(report),
    })
    this.operator.note(...errors.map(renderError))
    const regions = families.flatMap((status) => status.regions)
    if (regions.some(({ state }) => state === 'unknown')) process.exitCode = EXIT.nothingChanged
    if (errors.length > 0) process.exitCode = exitCodeOf(errors[0])
    return report
  }
}
