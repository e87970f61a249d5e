import type { RotationId } from '../ids.js'
import type { FileFault } from './host.js'
/** The problems of journals and the history of rotations. */
export type JournalProblem =
  | { code: 'JOURNAL_BROKEN'; reason: 'chain' | 'entry'; path: string; line: number }
  | { code: 'JOURNAL_UNREADABLE'; path: string; fault: FileFault }
  | { code: 'JOURNAL_UNWRITABLE'; reason: 'file'; path: string; fault: FileFault }
  | { code: 'JOURNAL_UNWRITABLE'; reason: 'other-writer'; path: string }
  | { code: 'JOURNAL_DOES_NOT_FIT'; rotationId: RotationId; family: string | null }

/** The notices of journals and the history of rotations. */
export type JournalNotice = {
  code: 'JOURNAL_IGNORED'
  rotationId: RotationId
  problem: JournalProblem
}
