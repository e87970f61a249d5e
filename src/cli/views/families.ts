import { cutShort } from '../../common/text.js'
import { renderTable } from '../../host/terminal/table.js'
import type { ListedFamily } from '../families/due.js'

const dayOf = (at: string | null | undefined): string => at?.slice(0, 10) ?? '-'

/** What `families list` prints. */
export const renderFamilies = (families: readonly ListedFamily[]): string => {
  if (families.length === 0) return 'Nothing is due.'
  const rows = families.map(({ name, clusterIds, users, lastRotation, dueAt }) => {
    return [name, clusterIds.join(', '), cutShort(users), dayOf(lastRotation?.startedAt), dayOf(dueAt)]
  })
  const advice = families.flatMap(({ name, next }) => next.map(({ text, command }) => `${name}: ${text}\n  ${command}`))
  const table = renderTable(['FAMILY', 'CLUSTERS', 'USERS', 'ROTATED', 'DUE'], rows)
  return advice.length === 0 ? table : [table, '', ...advice].join('\n')
}
