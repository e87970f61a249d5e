import { durationInWords } from '../../../domain/duration.js'
import type { AlikeCells, AlikeUsers, Report } from '../../../domain/evidence/report/report.js'
import { usersInWords, whoInWords } from '../../../domain/evidence/report/words.js'
import * as markdown from '../markdown.js'
import { cellWords } from './cell-words.js'
import { saidOf } from './said.js'
import { clockFrom, momentInWords } from './utc.js'

/** So many of a list stand in a message; the rest is in the page. */
const MOST = 10
const MOST_COLUMNS = 5

const SIGNS = { done: '✅', owed: '⚠️', open: '⏸️' } as const

/** For a ticket or a chat, in the Markdown of GitHub. */
export const renderMarkdown = (report: Report): string => {
  const { rotationId, verdict, startedAt, lastAt, elapsedMs, journal, invocations } = report
  const [first] = invocations
  return `${[
    `**${SIGNS[verdict.standing]} ${text(verdict.sentence)}**`,
    list(verdict.remarks.map(text)),
    tableOf(report),
    incidentsOf(report),
    [
      `${code(rotationId)}, ${momentInWords(startedAt)} to ${clockFrom(startedAt)(lastAt)} UTC (${durationInWords(elapsedMs)})`,
      ...(first === undefined ? [] : [`by ${code(whoInWords(first, first.provenance?.behind))}`]),
      ...(['ticket', 'reason'] as const)
        .filter((what) => saidOf(report, what).length > 0)
        .map((what) => `${what}: ${saidOf(report, what).map(text).join(', ')}`),
      `journal of ${journal.lines} lines${journal.sha256 === null ? '' : `, SHA-256 ${code(journal.sha256)}`}`,
    ].join('; '),
  ]
    .filter((part) => part !== '')
    .join('\n\n')}\n`
}

const tableOf = ({ matrix, clusters, procedure }: Report): string => {
  const shown = matrix.slice(0, MOST_COLUMNS)
  const row = (cells: readonly string[]) => `| ${cells.join(' | ')} |`
  const cellOf = (column: AlikeUsers, hsmId: string) => {
    const cell = column.cells.find((one) => one.hsmId === hsmId)
    return cell === undefined ? 'left to another run' : inWords(cell, procedure)
  }
  const rows = clusters.flatMap(({ region, clusterId, hsmIds }) => {
    const each = hsmIds.map((hsmId) => [code(hsmId), ...shown.map((column) => cellOf(column, hsmId))])
    // HSMs of one cluster that are alike are told of together where there are many.
    const alike = new Map<string, string[]>()
    for (const [hsm = '', ...cells] of each) alike.set(cells.join(), [...(alike.get(cells.join()) ?? []), hsm])
    const isMany = hsmIds.length > MOST
    return isMany
      ? [...alike.values()].map((hsms) => [
          `${region} ${code(clusterId)}`,
          `${hsms.length} HSMs`,
          ...(each.find(([hsm]) => hsm === hsms[0])?.slice(1) ?? []),
        ])
      : each.map((cells) => [`${region} ${code(clusterId)}`, ...cells])
  })
  const names = shown.map(({ users }) => (users.length === 1 ? code(users[0] ?? '') : text(usersInWords([...users]))))
  const left = matrix.slice(MOST_COLUMNS).reduce((sum, { users }) => sum + users.length, 0)
  return [
    row(['Cluster', 'HSM', ...names]),
    row(['---', '---', ...names.map(() => '---')]),
    ...rows.map(row),
    ...(left === 0 ? [] : ['', `${left} more users are in the report.`]),
  ].join('\n')
}

const inWords = (cell: AlikeCells, procedure: Report['procedure']): string => {
  const { state, how } = cellWords(cell, procedure)
  return how === null ? state : `${state} (${how})`
}

const incidentsOf = ({ incidents, startedAt }: Report): string => {
  const clock = clockFrom(startedAt)
  const told = incidents.map(
    ({ at, what, remedy }) => `${clock(at)} ${text(what)} → ${remedy === null ? '**open**' : text(remedy.what)}`,
  )
  const left = told.length - MOST
  return list([...told.slice(0, MOST), ...(left > 0 ? [`${left} more are in the report`] : [])])
}

const list = (items: readonly string[]): string => items.map((item) => `- ${item}`).join('\n')

/** Nobody is called by a name that stands in it. */
const text = (plain: string): string => markdown.text(plain).replace(/(^|\W)@(?=\w)/g, '$1@<!-- -->')

/** A name as it is. A row of a table ends at a bar even in here, unless it is escaped. */
const code = (name: string): string => markdown.code(name.replaceAll('|', '\\|'))
