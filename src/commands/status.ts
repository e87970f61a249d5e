import { EXIT, LockstepError, orError, throwIfInterrupted } from '../common/errors.js'
import { readStatus, type Status } from '../rotation/status.js'
import { BaseCommand } from '../ui/base-command.js'
import { exitCodeOf, renderError } from '../ui/errors.js'
import { familiesArg, fileFlag, formatFlag, outFlag, skipFlag, verboseFlag } from '../ui/flags.js'
import { renderStatus } from '../ui/views/status.js'
import { renderStatusPage, type StatusReport } from '../ui/views/status-page.js'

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

  #simulated = false

  async run(): Promise<StatusReport> {
    const { args, flags } = await this.parse(ShowStatus)
    const families: Status[] = []
    const errors: LockstepError[] = []
    const names = await this.familyNames(args.family)
    for (const name of names) {
      const status = await orError(this.#read(name, flags.skip ?? [], names.length > 1))
      throwIfInterrupted(this.operator.signal)
      if (status instanceof LockstepError) errors.push(status)
      else families.push(status)
    }
    const [firstError] = errors
    if (firstError !== undefined && families.length === 0) throw firstError

    const report = {
      readAt: new Date().toISOString(),
      simulated: this.#simulated,
      families,
      errors,
    }
    await this.writeReport(report, {
      table: () => families.map((status) => renderStatus(status, flags)).join('\n\n'),
      html: () => renderStatusPage(report),
    })
    this.operator.note(...errors.map(renderError))
    const regions = families.flatMap((status) => status.regions)
    if (firstError !== undefined) process.exitCode = exitCodeOf(firstError)
    else if (regions.some(({ state }) => state === 'unknown'))
      process.exitCode = EXIT.nothingChanged
    return report
  }

  async #read(name: string, skip: readonly string[], isOneOfSeveral: boolean): Promise<Status> {
    const family = await this.openFamily(name)
    // A skipped Region may belong to another family only.
    const own = family.settings.regions.filter((region) => skip.includes(region))
    const status = await readStatus(family, isOneOfSeveral ? own : skip)
    const read = status.regions.find(({ state }) => state !== 'skipped' && state !== 'unknown')
    if (read !== undefined)
      this.#simulated ||= await family.aws.isSimulated(family.placeOf(read.region))
    return status
  }
}
