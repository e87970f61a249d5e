import { formatCommand } from '../../cli/advice/command-line.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { ExistingRotationCommand } from '../../cli/rotate/existing-rotation-command.js'
import { showRotation } from '../../cli/rotate/show-rotation.js'
import { journalFieldsOf } from '../../report/journal-text.js'
import { hasRun } from '../../rotation/history/state.js'

export default class RotateStatus extends ExistingRotationCommand {
  static override summary = 'Show which HSM has which password. It changes nothing.'
  static override description =
    "Reads this host's journal and the store. Without FAMILY, it doesn't prompt for the store."
  static exitCodes = { 0: 'done', 3: 'no rotation', 4: 'running or paused', 6: 'done with issues' }
  static override examples = ['lockstep rotate status', 'lockstep rotate status payments --watch']
  static override args = familyArg
  static override flags = flagsOf('rotate status')

  async run() {
    const { args, flags } = await this.parse(RotateStatus)
    if (flags.watch && this.journal !== null) {
      const { watch } = await import('../../cli/progress/watch.js')
      await watch(this.journal.record.rotationId, await this.runningCheck(flags), this.output)
    }
    const mayPrompt = args.family !== undefined || 'store' in this.typed
    const { line } = this
    const status = await this.status(flags, { mayPrompt })
    const { state, summary, evidence, storeCompared } = status
    this.warnIfUnverified(status)
    const journal = journalFieldsOf(evidence)
    if (evidence.finding === 'partly-covered' || evidence.finding === 'run-missing')
      this.note(`Warning: ${journal.journalWarning}`)
    if (!storeCompared && summary.outcome !== 'running') {
      const text = "The store wasn't read, so only this host's journal says this. To check"
      const command =
        flags.store &&
        formatCommand(line, 'rotate status', line.family ? {} : { store: flags.store })
      this.note(command ? `${text}:\n  ${command}` : `${text}, add --store.`)
    }
    const document = showRotation(this.output, summary, flags)
    const { owner } = state.record
    if (
      !hasRun(state, owner) &&
      summary.endedAt === null &&
      summary.hsmUsers.some((row) => row.state === 'unknown')
    ) {
      this.note(
        `The journal on ${owner.host} has the logins. If that host is up, run status there.`,
      )
    }
    return { ...document, ...journal }
  }
}
