import { documentOf, headlineOf } from '../cli/advice/advise.js'
import { familyArg } from '../cli/families/family-arg.js'
import { exitCodes, paragraph } from '../cli/help/exit-codes.js'
import { STATUS_OPTIONS } from '../cli/options/commands.js'
import { flagsOf } from '../cli/options/flags.js'
import { ExistingRotationCommand } from '../cli/rotate/existing-rotation-command.js'
import { usageError } from '../common/errors.js'
import { requireOwnKind, writeOut } from '../host/files/out-file.js'
import { noteWorkDone, writePieces } from '../host/terminal/output.js'
import { formatOf } from '../report/formats.js'
import { renderReport } from '../report/render-report.js'
import { readJournal, reportOf } from '../report/report.js'
import { journalDirectory } from '../rotation/journal/journal-directory.js'

export default class Report extends ExistingRotationCommand {
  static override summary = 'Write the report of a rotation, for auditors, a ticket or a program.'
  static override description = `${paragraph(
    "Reads this host's journal, and compares it with the checkpoint in the store if it can open the store.",
    'A bundle is a tar file with journal, plan, report and SHA256SUMS. Finds the rotation as "rotate status" does.',
  )}

${exitCodes({
  0: 'written, whatever the outcome of the rotation',
  2: "a flag is wrong, or FILE can't be written",
  3: "no such rotation, or its journal can't be read",
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments --out report.html',
    '<%= config.bin %> <%= command.id %> payments --format markdown',
    '<%= config.bin %> <%= command.id %> --rotation r-20260301-031500-k7q2 --format bundle --out evidence.tar',
  ]
  static override args = familyArg
  static override flags = flagsOf(...STATUS_OPTIONS, 'format', 'out')

  async run() {
    const { flags } = await this.parse(Report)
    const out = flags.out === '-' ? undefined : flags.out
    const format = formatOf(flags.format, out)
    if (format === 'bundle' && out === undefined) {
      throw usageError('FLAG_MISSING', 'a bundle needs a file', ['Name it, for example with --out evidence.tar'])
    }
    const { line, ...status } = await this.status(flags)
    const document = { ...documentOf(status.summary, line), journalCheck: status.journalCheck }
    const journal = await readJournal(journalDirectory(), status.summary.rotationId)
    const report = reportOf(status, journal, { describe: headlineOf, next: document.error?.next ?? [] })
    const content = await renderReport(report, document, format)
    if (out !== undefined) {
      const written = format === 'bundle' ? 'bundle' : 'report'
      await requireOwnKind(out, written)
      // Nothing in it is secret, so the umask decides who may read it.
      await writeOut(out, content, { mode: 0o666, written })
      noteWorkDone()
      this.log(`${report.verdict}\nWrote ${out}`)
    } else if (!this.jsonEnabled()) writePieces([content.toString()])
    return document
  }
}
