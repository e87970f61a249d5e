import { Flags } from '@oclif/core'
import { FamilyCommand } from '../../cli/family-command.js'
import { existingRotationFlags, familyArg, verboseFlag } from '../../cli/flags.js'
import { showRotation, watchRotation } from '../../cli/progress/follow-run.js'
import { describeLastRun, renderDoubts, renderOtherHost } from '../../cli/views/status.js'
import { journalFieldsOf } from '../../report/journal-text.js'

export default class RotateStatus extends FamilyCommand {
  static override summary = 'Show how the last rotation ended, or how far it got.'
  static override description =
    `Reads the store, and this host's journal if it has one. It asks no HSM:
for how things are now, run lockstep check.
Without FAMILY, it doesn't prompt for the store.`
  static exitCodes = { 0: 'done', 3: 'no rotation', 4: 'running or paused', 6: 'done with issues' }
  static override examples = ['lockstep rotate status', 'lockstep rotate status payments --watch']
  static override args = familyArg
  static override flags = {
    ...existingRotationFlags,
    watch: Flags.boolean({ summary: 'Show progress while the rotation runs' }),
    ...verboseFlag,
  }

  async run() {
    const { args, flags } = await this.parse(RotateStatus)
    const { settings, choice } = await this.findRotation(args.family, { awaitsStart: flags.watch })
    if (flags.watch) await watchRotation(this.output, settings, choice)
    const mayPrompt = args.family !== undefined || flags.store !== undefined
    const status = await this.openWith(settings).status({ ...choice, mayPrompt })

    for (const text of renderDoubts(status, settings, this.line)) this.note(text)
    const document = showRotation(this.output, status.summary, settings, {
      lastRun: describeLastRun(status, settings),
    })
    for (const text of renderOtherHost(status)) this.note(text)
    return { ...document, ...journalFieldsOf(status.evidence), holdsLocks: status.holdsLocks }
  }
}
