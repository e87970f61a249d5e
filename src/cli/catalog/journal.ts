import type { JournalNotice, JournalProblem } from '../../common/problems/journal.js'
import { shellWord } from '../../common/text.js'
import type { Advice } from '../error-report.js'
import { formatFault } from './file-faults.js'
import { type Notices, type Rows, refused, warning } from './row.js'

export const JOURNAL_ROWS: Rows<JournalProblem> = {
  JOURNAL_BROKEN: refused('A line of a journal is damaged or was modified', {
    chain: ({ path, line }) => [
      `line ${line} of ${path} doesn't follow from the line before it`,
      ...repair(path),
    ],
    entry: ({ path, line }) => [
      `line ${line} of ${path} isn't an entry of this rotation`,
      ...repair(path),
    ],
  }),
  JOURNAL_UNREADABLE: refused("A journal can't be read", ({ path, fault }) => [
    `can't read a journal: ${path} ${formatFault(fault)}`,
    'Make it readable for this user, or set LOCKSTEP_STATE_DIR to the folder that has your journals.',
  ]),
  JOURNAL_UNWRITABLE: refused("The journal can't be written", {
    file: ({ path, fault }) => [
      `can't write the journal: ${path} ${formatFault(fault)}`,
      'Free some space, or set LOCKSTEP_STATE_DIR to a folder that you can write to.',
    ],
    'other-writer': ({ path }) => [
      `another process has written to the journal ${path}`,
      { text: 'See whether it is running this rotation', command: 'lockstep rotate list' },
    ],
  }),
  JOURNAL_DOES_NOT_FIT: refused(
    'A journal has other users or clusters than the family',
    ({ rotationId, family }) => [
      `the journal of ${rotationId} doesn't fit family ${family}`,
      "It has other users or clusters, and the store doesn't confirm them.",
      'If they are right, add them with --user, --source, --destination and --alternate.',
    ],
  ),
}

export const JOURNAL_NOTICES: Notices<JournalNotice> = {
  JOURNAL_IGNORED: ({ rotationId, problem }, _, nested) =>
    warning(`ignoring ${rotationId}: ${nested(problem)[0]}`),
}

const repair = (path: string): readonly Advice[] => [
  'The journal is damaged or was modified. If you have a copy, restore it.',
  'lockstep can resume or roll back without it, from the store.',
  { text: 'To set it aside', command: `mv ${shellWord(path)} ${shellWord(`${path}.broken`)}` },
]
