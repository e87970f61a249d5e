import { hash } from 'node:crypto'
import type { Entry } from '../events.js'
import type { Checkpoint } from './journal.js'

/** The checkpoint of a journal without entries. */
export const EMPTY: Checkpoint = { entries: 0, sha256: '0'.repeat(64) }

const advance = ({ entries }: Checkpoint, line: string | Buffer): Checkpoint => ({
  entries: entries + 1,
  sha256: hash('sha256', line, 'hex'),
})

/** The line, without a line end, that adds an entry after `last`. */
export const formatLine = ({ at, event }: Entry, last: Checkpoint): { line: string; checkpoint: Checkpoint } => {
  const line = JSON.stringify({ seq: last.entries + 1, at, event, previous: last.sha256 })
  return { line, checkpoint: advance(last, line) }
}

/** @returns null if the line doesn't follow from `last` */
export const parseLine = (line: Buffer, last: Checkpoint): { entry: Entry; checkpoint: Checkpoint } | null => {
  try {
    const { seq, at, event, previous } = JSON.parse(line.toString())
    if (seq !== last.entries + 1 || previous !== last.sha256) return null
    if (typeof at !== 'string' || typeof event.type !== 'string') return null
    return { entry: { at, event }, checkpoint: advance(last, line) }
  } catch {
    return null
  }
}
