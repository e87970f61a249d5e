import { JournalWriter } from '../../src/cli/journal-writer.js'
import type { JournaledCommand, JournaledResult } from '../../src/cli/run-tracker.js'
import { LockstepError } from '../../src/core/errors/errors.js'
import { Skip } from '../../src/core/model/skip.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { FailedResult } from '../../src/family/results/command-result.js'
import { type HistoryReport, readHistoryReport } from '../../src/status/history-report.js'
import { type ChangeName, type ChangeOptions, change } from './changes.js'
import type { Process } from './process.js'
import { asFamilies } from './recovery.js'
import type { World } from './world.js'

/** A command's name, and whatever differs from a person's run on the host `laptop`. */
export type TestCommand = Pick<JournaledCommand, 'name'> & Partial<JournaledCommand>

/** The commands that run each kind of change. */
export const COMMAND_NAMES: Record<ChangeName, string> = {
  rotate: 'rotate start',
  repair: 'repair',
  resume: 'rotate resume',
  rollback: 'rotate rollback',
  failover: 'dr failover',
}

/** Begins to keep a run in its family's journals, as a command does. */
export function openJournal(family: FamilyContext, command: TestCommand): JournalWriter {
  const defaults = {
    host: 'laptop',
    reason: undefined,
    skip: Skip.NOTHING,
    isWatched: true,
    restores: false,
  }
  const writer = new JournalWriter(family, { ...defaults, ...command })
  const process = family.clock as Process
  process.journal = writer
  return writer
}

/** Starts a command that keeps a journal. Its result is a `FailedResult` if `work` throws. */
export function startJournaled<Result extends JournaledResult>(
  world: World,
  command: TestCommand,
  work: (family: FamilyContext, writer: JournalWriter) => Promise<Result>,
): Process<Result | FailedResult> {
  return world.start(async (family) => {
    const writer = openJournal(family, command)
    const result = await work(family, writer).catch((error) => {
      if (error instanceof LockstepError) return new FailedResult(family.settings.name, error)
      throw error
    })
    writer.end(result)
    await writer.flush()
    return result
  })
}

/** Runs a change with its journal, until it ends or is killed. */
export function journaledChange(
  world: World,
  name: ChangeName,
  options: Partial<ChangeOptions & JournaledCommand> = {},
): Promise<Process> {
  const { confirm = world.confirm } = options
  return startJournaled(world, { name: COMMAND_NAMES[name], ...options }, (family, writer) =>
    change(family, name, {
      ...options,
      confirm(plans) {
        for (const plan of plans) writer.tracker.notePlan(plan)
        return confirm(plans)
      },
    }),
  ).stopped()
}

/** Returns what `lockstep history` reads. */
export function readHistoryIn(
  world: World,
  { skip, since }: { skip?: Skip; since?: number } = {},
): Promise<HistoryReport> {
  return world.run(async (family) => readHistoryReport(await asFamilies(family, skip), since))
}
