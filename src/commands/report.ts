import { Flags } from '@oclif/core'
import { documentOf } from '../cli/advice/advise.js'
import { forOthers, stepForOthers } from '../cli/advice/for-others.js'
import { headlineOf } from '../cli/catalog/catalog.js'
import { Situation } from '../cli/catalog/situation.js'
import { formatCommand } from '../cli/command-line.js'
import { FamilyCommand } from '../cli/family-command.js'
import { existingRotationFlags, familyArg, outFlag } from '../cli/flags.js'
import { noteWorkDone } from '../cli/terminal/output.js'
import { LockstepError } from '../common/errors.js'
import { requireOwnKind, writeOut } from '../host/files/out-file.js'
import { journalFieldsOf } from '../report/journal-text.js'
import { formatOf, renderReport } from '../report/render-report.js'
import { reportOf } from '../report/report.js'

export default class Report extends FamilyCommand {
  static override summary = 'Write the report of a rotation, for an auditor or a ticket.'
  static override description = `Prints Markdown. With --out, the file's extension sets the format:
.html, .md, .json, or .tar for an evidence bundle with the journal.`
  static exitCodes = { 0: 'written', 3: 'no such rotation' }
  static override examples = [
    'lockstep report payments --out report.html',
    'lockstep report payments --out evidence.tar',
  ]
  static override args = familyArg
  static override flags = {
    ...existingRotationFlags,
    ...outFlag,
    format: Flags.option({
      summary: 'By default, the extension of --out decides',
      options: ['html', 'markdown', 'json', 'bundle'] as const,
    })(),
  }

  async run() {
    const { args, flags } = await this.parse(Report)
    const { settings, choice } = await this.findRotation(args.family)
    const out = flags.out === '-' ? undefined : flags.out
    const format = formatOf(flags.format, out)
    if (format === 'bundle' && out === undefined) {
      throw new LockstepError({ code: 'FLAG_MISSING', reason: 'bundle-file' })
    }
    const family = this.openWith(settings)
    const storeFlags = [flags.store, flags['store-passphrase'], flags['store-identity']]
    const mayPrompt = storeFlags.some((value) => value !== undefined)
    const status = await family.status({ ...choice, mayPrompt })

    const locations = status.state.runs.at(-1)?.invocation.locations ?? null
    const { schemaVersion, ...facts } = forOthers(documentOf(status.summary, this.line))
    const document = {
      schemaVersion,
      ...journalFieldsOf(status.evidence),
      ...facts,
      holdsLocks: status.holdsLocks,
      locations,
    }
    const next = document.error?.next ?? []
    const isSimulator = await family.usesSimulator()
    const command = new Situation(status.summary, this.line).check()
    const check = stepForOthers({ text: 'To see how things are now', command })
    const report = reportOf(status, { describe: headlineOf, next, check, isSimulator })
    const content = await renderReport(report, document, format)
    if (out === undefined) {
      if (!this.jsonEnabled()) process.stdout.write(content)
      return document
    }
    const written = format === 'bundle' ? 'bundle' : 'report'
    await requireOwnKind(out, written)
    // Nothing in it is secret, so the umask decides who may read it.
    await writeOut(out, content, { mode: 0o666, written })
    noteWorkDone()
    if (report.warning !== null) this.note(`Warning: ${report.warning}`)
    if (!status.storeCompared && settings.store?.kind === 'file') {
      const key = settings.storeIdentity === undefined ? 'store-passphrase' : 'store-identity'
      this.note(`To verify it:\n  ${formatCommand(this.line, 'report', { [key]: 'prompt' })}`)
    }
    this.log(`${report.headline}\nWrote ${out}`)
    return document
  }
}
