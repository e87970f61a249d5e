import { resolve } from 'node:path'
import { hostnameOf, isHostname } from '../../client-config/addresses.js'
import type { ClientConfig } from '../../client-config/config-file.js'
import { groupBy } from '../../common/group-by.js'
import { counted, shellWord } from '../../common/text.js'
import type { ConfigRequest, ConfigResult } from '../../family/write-config.js'
import { configPath, programPath } from '../../hsm/installation.js'
import { marks } from '../style.js'
import { columns } from '../table.js'

/**
 * Renders `config generate --out`: how an existing file differs, its HSMs, and how to use it.
 * @param utilityPath is the family's `utility-path`
 */
export function renderConfig(
  result: ConfigResult,
  { out = '', base }: ConfigRequest,
  utilityPath?: string,
): string {
  const { config, servers, before, diff, changed } = result
  const hsms = counted(servers.length, 'HSM')
  if (diff === '') return `${marks().ok} ${out} is up to date (${hsms})`

  const lines = before === null ? [] : [diff.replaceAll('\t', '  ')]
  const rows = columns(config.utility === 'cmu' ? serverRows(result) : clusterRows(result))
  if (!changed) {
    lines.push(
      `${marks().failed} ${out} is ${before === null ? 'missing or empty' : 'out of date'}`,
    )
    return [...lines, 'Without --check, lockstep writes these HSMs:', ...rows].join('\n')
  }
  lines.push(
    `${marks().ok} ${before === null ? 'Wrote' : 'Updated'} ${out} with ${hsms}`,
    ...rows,
    '',
  )
  if (before === null && base === undefined) {
    lines.push("It has AWS's default settings. For your own certificates, add --base FILE.")
  }
  return [...lines, ...usageHints(result, out, utilityPath)].join('\n')
}

function usageHints(
  { config, servers }: ConfigResult,
  path: string,
  utilityPath?: string,
): string[] {
  const program = shellWord(programPath(config.utility, utilityPath))
  if (config.utility === 'cmu') return ['Try it with CMU:', `  ${program} ${shellWord(path)}`]
  // A version that reads only its own file has no such option.
  const isOwnFile = resolve(path) === resolve(configPath(config.utility))
  const option = isOwnFile ? '' : ` --config ${shellWord(path)}`
  return [
    'Try it with CloudHSM CLI:',
    `  ${program} interactive${option} --cluster-id ${servers[0]?.clusterId}`,
  ]
}

function clusterRows({ servers }: ConfigResult): string[][] {
  return [...groupBy(servers, ({ clusterId }) => clusterId)].map(([clusterId, hsms]) => {
    return [hsms[0].region, clusterId, hsms.map(hostnameOf).join(', ')]
  })
}

/** Scripts name HSMs by CMU's server ID, so these rows say which IDs have changed. */
function serverRows({ config, before, servers }: ConfigResult): string[][] {
  const [former, present] = [hostnamesOf(before), hostnamesOf(config)]
  const rows = present.map((hostname, serverId) => {
    const { region = '', hsmId = 'not in the family' } = servers[serverId] ?? {}
    const row = [`server ${serverId}`, region, hsmId, hostname]
    const formerId = former.indexOf(hostname)
    if (before === null || formerId === serverId) return row
    return [...row, formerId < 0 ? '(new)' : `(was ${formerId})`]
  })
  for (const [formerId, hostname] of former.entries()) {
    if (isHostname(hostname) && !present.includes(hostname)) {
      rows.push(['removed', '', '', hostname, `(was ${formerId})`])
    }
  }
  return rows
}

function hostnamesOf(config: ClientConfig | null): string[] {
  return config?.utility === 'cmu' ? config.document.servers.map(({ hostname }) => hostname) : []
}
