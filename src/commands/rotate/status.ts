import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { flagsOf } from '../../cli/options/flags.js'
import { ExistingRotationCommand } from '../../cli/rotate/existing-rotation-command.js'
import { showRotation } from '../../cli/rotate/show-rotation.js'

export default class RotateStatus extends ExistingRotationCommand {
  static override summary = 'Show which HSM has which password. It changes nothing.'
  static override description = `Reads this machine's journal and the locks, and asks no HSM.
To see the work of other machines it reads the store, if that needs no prompt or if you add --store.

${exitCodes({
  0: 'completed or rolled back',
  3: 'no such rotation, or its start was refused',
  4: 'running or paused',
  6: 'done with issues',
  130: 'you stopped watching; the rotation continues',
})}`
  static override examples = [
    '<%= config.bin %> <%= command.id %>',
    '<%= config.bin %> <%= command.id %> payments --watch',
    '<%= config.bin %> <%= command.id %> --rotation r-20260301-031500-k7q2 --json',
  ]
  static override args = familyArg
  static override flags = flagsOf('rotate status')

  async run() {
    const { flags } = await this.parse(RotateStatus)
    if (flags.watch && this.journal !== null) {
      const { watch } = await import('../../cli/progress/watch.js')
      await watch(this.journal.record.rotationId, await this.runningCheck(flags), this.output)
    }
    const { summary, journalCheck, line, storeCompared } = await this.status(flags)
    const document = showRotation({ ...this.output, line }, summary, flags)
    if (!storeCompared && summary.outcome !== 'running') {
      this.note("The store wasn't compared, so another machine may have worked since. To check, add --store.")
    }
    return { ...document, journalCheck }
  }
}
