import pLimit from 'p-limit'
import { groupBy } from '../../common/group-by.js'
import { sharedAbortController } from '../../common/shared-abort.js'
import type { DueOptions } from '../../family/actions/due.js'
import { type Family, openFamilies } from '../../family/family.js'
import { clusterIdsIn } from '../../family/members.js'
import { forOthers } from '../advice/for-others.js'
import type { ChosenFamily } from '../family-command.js'
import { stopOnInterrupt } from '../interrupts.js'
import type { Output } from '../output.js'
import { openEvents } from '../progress/listeners.js'
import { noteWorkDone } from '../terminal/output.js'
import { hasTerminal } from '../terminal/question.js'
import { terminalHost } from '../terminal-host.js'
import { FamilyRun } from './family-run.js'
import { fleetDocument, renderFleet } from './results.js'
import { SharedScreen } from './shared-screen.js'

/** The flags that are about all families together. */
export interface FleetFlags {
  readonly parallel: number
  readonly events?: string | undefined
}

/**
 * `rotate start --due` for several families. It prints their results, sets the exit code, and
 * returns the JSON.
 */
export const rotateFleet = async (
  output: Output,
  chosen: readonly ChosenFamily[],
  options: DueOptions,
  flags: FleetFlags,
) => {
  const stop = sharedAbortController()
  const screen = new SharedScreen(stop)
  const note = (text: string) => screen.print(null, text)
  const events = openEvents(flags.events, output.json, note)
  const shared = { output, options, screen, events, signal: stop.signal }
  const runs = chosen.map((family) => new FamilyRun(family, shared))
  const families = openFamilies(
    runs.map(({ settings }) => settings),
    terminalHost({ ...output, note, suspend: (work) => screen.ask(null, work) }),
    (_, index) => (runs[index] as FamilyRun).host,
  )

  const report = () => {
    const results = runs.map(({ result }) => result)
    const document = fleetDocument(results)
    const { exitCode } = document
    process.exitCode = exitCode
    if (!options.dryRun) noteWorkDone()
    const hidden = { ...document, families: document.families.map(forOthers) }
    const event = { type: 'ended', exitCode, document: hidden }
    events?.write({ at: new Date().toISOString(), event, family: null })
    const show = flags.events === '-' ? output.note : output.log
    if (!output.json && process.stderr.isTTY) note('')
    show(renderFleet(results))
    return document
  }
  stopOnInterrupt(stop, note, () => {
    screen.release()
    for (const run of runs) run.endNow()
    const document = report()
    if (output.json) output.logJson(document)
    process.exit()
  })

  // A person must be able to see which plan a question is about.
  const willAsk = hasTerminal() && !options.confirmed && !options.dryRun
  const running: Promise<void>[] = []
  // The next family's applications may be down, so it doesn't wait for the removal of a record.
  const work = (family: Family) =>
    new Promise<void>((onDone, onBug) => {
      const ended = (runs[families.indexOf(family)] as FamilyRun).run(family, onDone)
      running.push(ended)
      ended.then(onDone, onBug)
    })
  await pLimit(willAsk ? 1 : flags.parallel).map(inQueues(families), async (queue) => {
    for (const family of queue) await work(family)
  })
  await Promise.all(running)
  const document = report()
  await events?.close()
  return document
}

/**
 * A cluster has one rotation at a time, so families that share clusters wait for each other. Unless
 * one has a mistake, they share all of their clusters.
 */
const inQueues = (families: readonly Family[]): readonly (readonly Family[])[] => [
  ...groupBy(families, ({ settings }) => clusterIdsIn(settings).toSorted().join()).values(),
]
