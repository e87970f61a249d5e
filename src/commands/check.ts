import { Flags } from '@oclif/core'
import { checkFamilies } from '../check/check-family.js'
import { FamilyCommand } from '../cli/family-command.js'
import {
  familiesArg,
  ignoredAllFlag,
  outFlag,
  retryFlag,
  settingsFlags,
  skipFlag,
  transcriptFlag,
} from '../cli/flags.js'
import { formatForStream } from '../cli/render/lines.js'
import { type CheckReport, renderCheck } from '../cli/views/check.js'
import { renderEmf, renderPrometheus } from '../cli/views/check-metrics.js'
import { renderCheckPage } from '../cli/views/check-page.js'
import { EXIT } from '../core/errors/errors.js'
import { commandsAsText } from '../core/steps/command.js'
import { formatMinute } from '../core/text/format.js'
import { formatJson } from '../core/text/printable.js'
import { readinessOf } from '../family/results/findings.js'

const FORMATS = ['table', 'json', 'html', 'prometheus', 'emf'] as const

const EXIT_CODES = {
  ready: EXIT.done,
  'not-ready': EXIT.doneWithIssues,
  unknown: EXIT.nothingChanged,
}

/** Runs `lockstep check`, and writes the report as a table, JSON, a page or metrics. */
export default class Check extends FamilyCommand {
  static override summary = 'Check whether applications would work in each Region.'
  static override description =
    "It logs in with the password that each Region's applications get, and compares the clusters' keys. It changes no HSM, and needs no admin's password. It exits with 0 if every Region is ready, with 6 if one isn't, and with 3 if it couldn't tell."
  static override examples = [
    'lockstep check',
    'lockstep check payments --admin-login --out readiness.html',
    'lockstep check --out lockstep.prom',
  ]
  static override args = { family: familiesArg }
  static override flags = {
    keys: Flags.boolean({
      summary: 'Compare the keys of the clusters; the default with CloudHSM CLI',
      allowNo: true,
    }),
    'admin-login': Flags.boolean({ summary: "Try the admin's password too" }),
    retry: retryFlag,
    format: Flags.option({
      summary: 'Choose the format; by default a table, or what the extension of --out says',
      options: FORMATS,
    })(),
    out: outFlag,
    skip: skipFlag,
    all: ignoredAllFlag,
    ...settingsFlags,
    transcript: transcriptFlag,
  }

  protected override readonly formats = FORMATS

  async run(): Promise<CheckReport> {
    const { args, flags } = await this.parse(Check)
    this.aws.listingCache.enable()
    const selectedFamilies = await this.openFamilies(args.family)
    // The check's role can change nothing, so the steps don't repeat it.
    this.io.configure({ globalFlags: { ...this.io.globalFlags, 'role-name': undefined } })
    const families = await checkFamilies(selectedFamilies, {
      retry: flags.retry,
      keys: flags.keys,
      adminLogin: flags['admin-login'],
      identifiesCaller: this.format === 'html',
    })
    const report = { checkedAt: new Date().toISOString(), families }
    const chosenFormat = FORMATS.find((candidate) => candidate === this.format)
    const format = chosenFormat ?? (this.jsonEnabled() ? 'json' : 'table')
    const { names } = await this.readSettings()
    const isSubset = names.some((name) => !selectedFamilies.names.includes(name))
    const table = renderCheck(report, flags.verbose, isSubset)
    const { globalFlags } = this.io
    const documents = {
      table: () =>
        formatForStream({}, [`Checked ${formatMinute(report.checkedAt)}`, ...table], globalFlags),
      json: () => formatJson(report, commandsAsText(globalFlags)),
      html: () => renderCheckPage(report, globalFlags, isSubset),
      prometheus: () => renderPrometheus(report),
      emf: () => renderEmf(report),
    }
    // If the report goes to a file, a person still gets the table.
    const hasFile = flags.out !== undefined
    if (format !== 'table' || hasFile) await this.writeDocument(documents[format]())
    if (format === 'table' || hasFile) this.print(...table)
    process.exitCode = EXIT_CODES[readinessOf(families.flatMap(({ findings }) => findings))]
    return report
  }
}
