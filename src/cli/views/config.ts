import type { Roster } from '../../client-config/merged-hsms.js'
import { renderTable } from '../../host/terminal/table.js'

interface ConfigResult {
  readonly path: string
  readonly utility: string
  readonly servers: Roster
  readonly diff: string
  readonly changed: boolean
}

export const renderConfigResult = ({ path, utility, servers, diff, changed }: ConfigResult, isNew: boolean): string => {
  if (diff === '') return `${path} is up to date`
  const shown = diff.replaceAll('\t', '  ')
  if (!changed) return isNew ? `${path} is missing or empty` : `${shown}\n${path} is out of date`
  // Only CMU addresses HSMs by server ID.
  const columns = (row: string[]) => row.slice(utility === 'cmu' ? 0 : 1)
  const rows = servers.map((hsm) => columns([String(hsm.serverId), hsm.hsmId, hsm.eniIp, hsm.region, hsm.clusterId]))
  const head = columns(['SERVER', 'HSM', 'ENI IP', 'REGION', 'CLUSTER'])
  const table = renderTable(head, rows, undefined, ['REGION', 'CLUSTER'])
  return isNew ? `${table}\nWrote ${path} for ${utility}` : `${shown}\n${table}\nUpdated ${path}`
}
