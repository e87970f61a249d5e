import { systemClock } from '../../common/clock.js'
import { usageError } from '../../common/errors.js'
import { HOOKS } from '../../common/problems/rotation.js'
import { concludeRotation } from '../../rotation/conclude.js'
import { readStatus } from '../../rotation/history/status.js'
import { summarize } from '../../rotation/history/summary.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { findSwitch, type Switch } from '../../rotation/switch-back.js'
import { storeForChange } from '../inputs/store-for-change.js'
import type { FlagValues } from '../options/flags.js'
import { withProgress } from '../progress/with-progress.js'
import { type RunFlags, readRunOptions } from './engine-inputs.js'
import { ExistingRotationCommand } from './existing-rotation-command.js'
import { runResume } from './resume-rotation.js'

type Flags = FlagValues<'rotate rollback'> & RunFlags

/**
 * `rotate resume` and `rotate rollback`. They decide from the store, so they work the same on every
 * host.
 */
export abstract class ResumeCommand extends ExistingRotationCommand {
  protected async continueRotation(command: 'resume' | 'rollback', flags: Flags) {
    return withProgress(this.output, flags, async (run) => {
      readRunOptions(flags)
      this.#requireStore(flags)
      const opened = await this.openStore(flags, true)
      const { record, ...located } = await this.locate(flags, opened)
      const store = await storeForChange(opened, flags, located.users, this.recorded)
      const { scope } = located
      const resume = async (open: { readonly record: PendingRecord } | Switch) => {
        this.#warnAboutMissingHooks(flags)
        const replacing = this.typed['new-password'] as readonly string[] | undefined
        return summarize(await runResume(flags, run, { ...open, command, scope, store, replacing }))
      }
      if (record !== undefined) return resume({ record })

      const switched = command === 'rollback' ? await findSwitch(store, located, scope) : null
      // A dry run must not open the switch again.
      if (switched !== null && !flags['dry-run']) return resume(switched)

      const isRunning = await this.runningCheck(flags)
      const ports = { journals: journalDirectory(), store, clock: systemClock, isRunning }
      if (switched !== null)
        this.note(`Dry run: rollback would switch back to ${switched.record.alternate?.from}.`)
      const status = await (switched
        ? readStatus(located, ports)
        : concludeRotation({ ...located, command }, ports))
      this.warnIfUnverified(status)
      return status.summary
    })
  }

  #warnAboutMissingHooks(flags: Flags): void {
    for (const hook of HOOKS) {
      const hadIt = this.journal?.runs.some(({ invocation }) => invocation.hooks.includes(hook))
      if (hadIt && flags[hook] === undefined)
        this.note(`Warning: an earlier run had --${hook}, and this one doesn't.`)
    }
  }

  #requireStore(flags: Flags): void {
    if (flags.store !== undefined) return
    throw usageError('FLAG_MISSING', '--store is missing', [
      'Name the family, or repeat the flags of the start.',
    ])
  }
}
