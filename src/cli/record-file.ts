// Reads and writes the file of `--out` of a failover or failback, which holds one outage.

import { existsSync } from 'node:fs'
import { extname } from 'node:path'
import { LockstepError } from '../core/errors/errors.js'
import { type Io, rerunCommand } from '../core/io/io.js'
import { readText, writeFileAtomically } from '../core/os/files.js'
import { formatJson } from '../core/text/printable.js'
import { closedFamilies, runsOf } from '../dr/record/record.js'
import { type IncidentRecord, parseRecord, type RunRecord } from '../dr/record/record-schema.js'
import { findUnrecordedEnd, readStates } from '../dr/record/unrecorded-failback.js'
import type { Families } from '../family/context/families.js'
import { currentOutage } from '../family/state/outages.js'
import { extractRecordJson, formatFromExtension } from './output-files.js'
import { renderIncidentPage } from './views/incident-page.js'

/** The formats in which a record can be written. */
export const RECORD_FILE_FORMATS = ['html', 'json'] as const

/** What `requireSameOutage` needs to know of a run. */
interface NewRun {
  readonly io: Io
  readonly command: RunRecord['command']
  /** Whether the run has `--lost`. */
  readonly declaresOutage: boolean
}

/**
 * Checks that a run belongs in the file, which holds one outage, either simulated or real.
 * Once that outage has ended, even in a failback without `--out`, only a run with nothing to do may
 * follow.
 * @param runs the file's runs
 * @throws {LockstepError} `FILE_UNUSABLE`
 */
export async function requireSameOutage(
  out: string,
  runs: readonly RunRecord[],
  families: Families,
  { io, command, declaresOutage }: NewRun,
): Promise<void> {
  const statesByFamily = await readStates(families, command)
  function closedNamesIn(someRuns: readonly RunRecord[]): string[] {
    const endedElsewhere = families.names.filter((name) =>
      findUnrecordedEnd(someRuns, name, statesByFamily),
    )
    return [...closedFamilies(someRuns, families.names), ...endedElsewhere]
  }

  const closedNames = closedNamesIn(runs)
  const conflicts = await families.runEach(async ({ aws, settings: { name, members } }) => {
    if ((await aws.isSimulated(members[0])) !== runs.some((run) => run.simulated))
      return `${out} can't hold both simulated and real runs`
    const isInOutage = declaresOutage || currentOutage(statesByFamily.get(name) ?? []) !== null
    const isNewOutage = isInOutage && closedNames.includes(name)
    return isNewOutage ? `${out} is the record of an outage that has ended` : null
  })
  const conflict = conflicts
    .map(({ result }) => result)
    .find((result) => typeof result === 'string')
  if (conflict === undefined) return
  const rerun = rerunCommand(io)?.withFlags({
    out: await findNextFileName(out, (nextRuns) => closedNamesIn(nextRuns).length === 0),
  })
  const instruction = `Use another file for this outage${rerun ? ':' : '.'}`
  throw new LockstepError('FILE_UNUSABLE', conflict, { instruction, command: rerun })
}

/**
 * Returns a name such as `outage-2.html`, whose file is new or has an open outage. So a failback
 * that is pasted from the runbook is led to the same file as its failover was.
 */
async function findNextFileName(
  path: string,
  isOpen: (runs: readonly RunRecord[]) => boolean,
): Promise<string> {
  const extension = extname(path)
  for (let number = 2; ; number++) {
    const name = `${path.slice(0, -extension.length)}-${number}${extension}`
    const runs = await readRuns(name).catch(() => null)
    if (runs && isOpen(runs)) return name
  }
}

/** Writes a record as a page or as JSON, as the file's extension says. */
export function writeRecord(path: string, record: IncidentRecord): Promise<void> {
  const isPage = formatFromExtension(path, RECORD_FILE_FORMATS) === 'html'
  return writeFileAtomically(path, isPage ? renderIncidentPage(record) : formatJson(record))
}

/**
 * Reads the runs of a record. A missing or empty file has none.
 * @throws {LockstepError} `FILE_UNUSABLE` if the file has any other content, which may be audit
 *   evidence that must not be overwritten
 */
export async function readRuns(path: string): Promise<RunRecord[]> {
  const text = existsSync(path) ? await readText(path, { isStored: true }) : ''
  if (text === '') return []
  const json = extractRecordJson(text)
  const parsed = json === null ? "exists, and isn't the record of an outage" : parseRecord(json)
  if (typeof parsed !== 'string') return runsOf(parsed)
  throw new LockstepError('FILE_UNUSABLE', `${path} ${parsed}`, 'In --out, name another file.')
}
