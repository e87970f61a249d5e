import { usesSimulator } from '../aws/provider.js'
import { documentOf, headlineOf } from '../cli/advice/advise.js'
import { forOthers } from '../cli/advice/for-others.js'
import { familyArg } from '../cli/families/family-arg.js'
import { flagsOf } from '../cli/options/flags.js'
import { ExistingRotationCommand } from '../cli/rotate/existing-rotation-command.js'
import { usageError } from '../common/errors.js'
import { requireOwnKind, writeOut } from '../host/files/out-file.js'
import { noteWorkDone } from '../host/terminal/output.js'
import { journalFieldsOf } from '../report/journal-text.js'
import { formatOf, renderReport } from '../report/render-report.js'
import { reportOf } from '../report/report.js'

export default class Report extends ExistingRotationCommand {
  static override summary = 'Write the report of a rotation, for an auditor or a ticket.'
  static override description = `Prints Markdown. With --out, the file's extension sets the format:
.html, .md, .json, or .tar for an evidence bundle with the journal.`
  static exitCodes = { 0: 'written', 3: 'no such rotation' }
  static override examples = [
    'lockstep report payments --out report.html',
    'lockstep report payments --out evidence.tar',
  ]
  static override args = familyArg
  static override flags = flagsOf('report')

  async run() {
    const { flags } = await this.parse(Report)
    const out = flags.out === '-' ? undefined : flags.out
    const format = formatOf(flags.format, out)
    if (format === 'bundle' && out === undefined) {
      throw usageError('FLAG_MISSING', '--format bundle needs --out', [
        { text: 'Write it to a file', flags: { out: 'evidence.tar' } },
      ])
    }
    const status = await this.status(flags)
    const locations = status.state.runs.at(-1)?.invocation.locations ?? null
    const { schemaVersion, ...facts } = forOthers(documentOf(status.summary, this.line))
    const document = { schemaVersion, ...journalFieldsOf(status.evidence), ...facts, locations }
    const report = reportOf(status, {
      describe: headlineOf,
      next: document.error?.next ?? [],
      isSimulator: await usesSimulator({
        profile: flags.profile?.[0] ?? null,
        endpointUrl: flags['endpoint-url'],
      }),
    })
    const content = await renderReport(report, document, format)
    if (out !== undefined) {
      const written = format === 'bundle' ? 'bundle' : 'report'
      await requireOwnKind(out, written)
      // Nothing in it is secret, so the umask decides who may read it.
      await writeOut(out, content, { mode: 0o666, written })
      noteWorkDone()
      if (report.warning !== null) this.note(`Warning: ${report.warning}`)
      this.log(`${report.headline}\nWrote ${out}`)
    } else if (!this.jsonEnabled()) process.stdout.write(content)
    return document
  }
}
