import { cutShort } from '../../common/text.js'
import { marks, paint } from '../../host/terminal/style.js'
import { renderTable } from '../../host/terminal/table.js'
import { type NextStep, renderNext } from '../error-report.js'
import type { ListedFamily } from '../families/list-families.js'
import type { NewFamily } from '../families/new-file.js'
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

/** `families list`. */
export const renderFamilies = (families: readonly ListedFamily[]): string => {
  const next = renderNext(families.flatMap((family) => family.next))
  const ending = next.length === 0 ? ['Nothing is due.'] : next
  if (families.length === 0) return ending.join('\n')
  const rows = families.map(({ name, clusterIds, users, changedAt, dueAt, due }) => [
    name,
    String(clusterIds.length),
    changedAt?.slice(0, 10) ?? '-',
    due === null ? 'not known' : (dueAt?.slice(0, 10) ?? (due ? 'now' : '-')),
    cutShort(users) || '-',
  ])
  return [renderTable(['FAMILY', 'CLUSTERS', 'CHANGED', 'DUE', 'USERS'], rows), '', ...ending].join(
    '\n',
  )
}
