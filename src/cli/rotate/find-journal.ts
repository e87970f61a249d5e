import { OperatorError, usageError } from '../../common/errors.js'
import { isOpen, isSought, type Sought } from '../../rotation/history.js'
import type { Journals } from '../../rotation/journal/journal.js'
import type { PendingRecord } from '../../rotation/pending-record.js'
import type { RotationState } from '../../rotation/state.js'
import { readState } from '../../rotation/status.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'

/**
 * The journal that a command means: the named one, the family's newest, the only open one, or else the newest.
 * A start that stored nothing counts only if there is nothing else.
 * @returns also the errors of newer journals that can't be read, and might be the one
 * @throws {OperatorError} `SEVERAL_ROTATIONS` (exit 2)
 */
export const findJournal = async (journals: Journals, sought: Sought, line: CommandLine) => {
  const isNarrow = sought.clusterIds.length + sought.users.length > 0
  const states: RotationState[] = []
  const errors: OperatorError[] = []
  for (const rotationId of sought.rotationId === null ? (await journals.list()).toReversed() : [sought.rotationId]) {
    const state = await readState(journals, rotationId).catch((error) => {
      if (!(error instanceof OperatorError)) throw error
      if (!states.some(({ begun }) => begun)) errors.push(error)
    })
    if (state && isSought(sought, state.record)) states.push(state)
    if (isNarrow && states.at(-1)?.begun) break
  }
  const begun = states.filter((state) => state.begun)
  // If a newer rotation of its users has begun, another host has ended it.
  const isSuperseded = ({ record }: RotationState, index: number) =>
    begun.slice(0, index).some((newer) => isSought(subjectOf(record), newer.record))
  const open = begun.filter((state, index) => isOpen(state) && !isSuperseded(state, index))
  if (open.length > 1)
    throw severalRotations(
      open.map(({ record }) => record),
      line,
    )
  const newest = states.find((state) => state.begun || isOpen(state))
  return { state: open[0] ?? newest ?? states[0] ?? null, errors }
}

const subjectOf = ({ clusters, users }: PendingRecord): Sought => ({
  rotationId: null,
  clusterIds: clusters.map(({ clusterId }) => clusterId),
  users,
})

export const severalRotations = (records: readonly PendingRecord[], line: CommandLine): OperatorError =>
  usageError(
    'SEVERAL_ROTATIONS',
    `${records.length} rotations are open`,
    records.map(({ rotationId, family, users }) => ({
      text: `For ${family ?? users.join(', ')}`,
      command: formatCommand(line, line.command, { rotation: rotationId }),
    })),
  )
