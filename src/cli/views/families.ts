import { LockstepError } from '../../common/errors.js'
import { cutShort } from '../../common/text.js'
import type { DueStatus } from '../../family/actions/due.js'
import { clusterIdsIn, userKeysIn } from '../../family/members.js'
import type { Settings } from '../../family/settings.js'
import { errorOf } from '../advice/advise.js'
import { type CommandLine, commandWithFile } from '../command-line.js'
import { type NextStep, renderNext } from '../error-report.js'
import type { NewFamily } from '../families/new-file.js'
import { marks, paint } from '../terminal/style.js'
import { renderTable } from '../terminal/table.js'
import { clusterRows } from './clusters.js'

/** `families init`. */
export const renderNewFile = (
  path: string,
  families: readonly NewFamily[],
  notes: readonly string[],
  next: readonly NextStep[],
): string =>
  [
    `${marks().ok} Wrote ${path}`,
    ...families.flatMap(({ name, clusters }) => [
      paint('heading', `Family ${name}`),
      ...clusterRows(clusters),
    ]),
    ...notes,
    '',
    ...renderNext(next),
  ].join('\n')

/** One family in the JSON of `families list`. `due` is null if `error` says why it isn't known. */
export const listedFamily = (
  settings: Settings,
  status: DueStatus | LockstepError,
  path: string,
  line: CommandLine,
) => {
  const { name = '' } = settings
  const family = { name, clusterIds: clusterIdsIn(settings), users: userKeysIn(settings) }
  if (status instanceof LockstepError) {
    const error = errorOf(status.problem, { ...line, command: 'doctor', family: name })
    const text = `Can't tell whether ${name} is due: ${error.message.split('\n')[0]}. Check it`
    const next = [{ text, command: commandWithFile(`doctor ${name}`, path) }]
    return { ...family, changedAt: null, dueAt: null, open: [], due: null, next, error }
  }
  const { changedAt, dueAt } = status
  const open = status.open === null ? [] : [status.open]
  const next = stepsIfDue(name, status).map(([text, words]) => ({
    text: `${name} ${text}`,
    command: commandWithFile(words, path),
  }))
  return { ...family, changedAt, dueAt, open, due: next.length > 0, next, error: null }
}

type ListedFamily = ReturnType<typeof listedFamily>

const stepsIfDue = (name: string, { open, behind, isDue }: DueStatus): [string, string][] => {
  if (open !== null) return [['has an unfinished rotation. Continue it', `rotate resume ${name}`]]
  if (behind.length > 0) {
    return [['has skipped HSMs. Catch them up', `rotate start ${name} --new-password current`]]
  }
  return isDue ? [['is due. Change its password', `rotate start ${name}`]] : []
}

const formatDue = ({ due, dueAt }: Pick<ListedFamily, 'due' | 'dueAt'>): string => {
  if (due === null) return 'not known'
  if (dueAt !== null) return dueAt.slice(0, 10)
  return due ? 'now' : '-'
}

/** `families list`. */
export const renderFamilies = (families: readonly ListedFamily[]): string => {
  const next = renderNext(families.flatMap((family) => family.next))
  const ending = next.length === 0 ? ['Nothing is due.'] : next
  if (families.length === 0) return ending.join('\n')
  const rows = families.map(({ name, clusterIds, users, changedAt, ...family }) => [
    name,
    String(clusterIds.length),
    changedAt?.slice(0, 10) ?? '-',
    formatDue(family),
    cutShort(users) || '-',
  ])
  return [renderTable(['FAMILY', 'CLUSTERS', 'CHANGED', 'DUE', 'USERS'], rows), '', ...ending].join(
    '\n',
  )
}
