import type { QuestionsProblem } from '../../common/problems/questions.js'
import { interrupted, type Rows, refused } from './row.js'

export const QUESTIONS_ROWS: Rows<QuestionsProblem> = {
  INTERRUPTED: interrupted('Ctrl-C or a signal stopped the command', {
    'at-prompt': () => ['interrupted at a prompt'],
    'before-changes': () => ['interrupted; this command changed nothing'],
    copying: () => ['interrupted; the password may have been copied'],
    watching: () => ['stopped watching; the rotation continues'],
    replicating: () => [
      'interrupted\nThe user may have been replicated to some HSMs.',
      { text: 'To finish, run', flags: {} },
    ],
  }),
  DECLINED: refused('You answered no', {
    sign: () => [
      'nothing was signed',
      { text: 'To sign without the question', flags: { yes: true } },
    ],
    unlock: ({ clusterId, holder }) => {
      const who =
        holder === null
          ? `every rotation of ${clusterId}`
          : `process ${holder.pid} on ${holder.host}`
      return ['no lock was removed', { text: `If ${who} has stopped`, flags: { yes: true } }]
    },
  }),
}
