import { groupBy } from '../../common/group-by.js'
import { cutShort, formatDuration } from '../../common/text.js'
import type { FamilyEntry } from '../../family/file/read-families.js'
import { clusterIdsIn, userKeysIn } from '../../family/members.js'
import { errorOf } from '../advice/advise.js'
import type { CommandLine } from '../command-line.js'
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

/** One family in the JSON of `families list`. One with an `error` has no clusters and no users. */
export const listedFamily = ({ name, settings, problem }: FamilyEntry, line: CommandLine) => ({
  name,
  clusterIds: clusterIdsIn(settings ?? {}),
  users: userKeysIn(settings ?? {}),
  everyMs: settings?.everyMs ?? null,
  error: problem === null ? null : errorOf(problem, line),
})

type ListedFamily = ReturnType<typeof listedFamily>

const rowOf = ({ name, clusterIds, users, everyMs, error }: ListedFamily): readonly string[] => {
  if (error !== null) return [name, '-', '-', '-']
  const every = everyMs === null ? '-' : formatDuration(everyMs)
  return [name, String(clusterIds.length), every, cutShort(users) || '-']
}

/** Several families have the same mistake if it's in the defaults. */
const renderMistakes = (alike: readonly [ListedFamily, ...ListedFamily[]]): readonly string[] => {
  const [{ name, error }] = alike
  if (error === null) return []
  // The only command in the advice is this one.
  const sentences = error.next.filter(({ command }) => command === null).map(({ text }) => text)
  const lines = [error.message, ...sentences].map((line) => `  ${line}`)
  const who = alike.length === 1 ? name : `${alike.length} families`
  return ['', `${marks().failed} ${who} can't be used until you edit the file`, ...lines]
}

/** `families list`. */
export const renderFamilies = (families: readonly ListedFamily[]): string =>
  [
    renderTable(['FAMILY', 'CLUSTERS', 'EVERY', 'USERS'], families.map(rowOf)),
    ...[...groupBy(families, ({ error }) => JSON.stringify(error)).values()].flatMap(
      renderMistakes,
    ),
  ].join('\n')
