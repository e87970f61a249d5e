import { noteWorkDone, writePieces } from '../adapters/terminal/output.js'
import { BaseCommand } from '../cli/base-command.js'
import { exitCodes, paragraph } from '../cli/exit-codes.js'
import { familyArg } from '../cli/families/family-arg.js'
import { flagsOf } from '../cli/options/flags.js'
import { formatOf } from '../cli/report-format.js'
import { whichRotation } from '../cli/which-rotation.js'
import type { Report as RotationReport } from '../domain/evidence/report/report.js'

export default class Report extends BaseCommand {
  static override summary =
    'Tell how a rotation went: a page for auditors, a note for a ticket, a document for programs.'
  static override description = `${paragraph(
    'Reads the journal alone, and says nothing that does not stand there. The page is one file that asks nobody for anything; it can be',
    'printed, sent and kept. Without --rotation it is the newest rotation of FAMILY, the only open one, or else the newest.',
  )}

${exitCodes({
  0: 'told, however the rotation went',
  2: 'a flag is wrong, or FILE cannot be written',
  3: 'no such rotation, or a journal that cannot be read',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %> --out report.html',
    '<%= config.bin %> <%= command.id %> payments --format markdown',
    '<%= config.bin %> <%= command.id %> --rotation r-20260301-031500-k7q2 --out report.json',
  ]
  static override args = familyArg
  static override flags = flagsOf('file', 'rotation', 'format', 'out')

  async run(): Promise<RotationReport> {
    const { flags } = await this.parse(Report)
    const out = flags.out === '-' ? undefined : flags.out
    const format = formatOf(flags.format, out)
    const shelf = await this.wiring.journals()
    const rotationId = await whichRotation(flags.rotation, this.family, this.wiring)
    const [{ readReport }, { renderReport }] = await Promise.all([
      import('../use-cases/evidence/read-report.js'),
      import('../cli/views/report/render-report.js'),
    ])
    const report = await readReport(shelf, rotationId)
    if (out !== undefined) {
      await this.wiring.writeReport(out, renderReport(report, format))
      noteWorkDone()
      this.log(`${report.verdict.sentence}\nwritten to ${out}`)
    } else if (!this.jsonEnabled()) writePieces([renderReport(report, format)])
    return report
  }
}
