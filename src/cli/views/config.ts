import { resolve } from 'node:path'
import { hostnameOf, isHostname } from '../../client-config/addresses.js'
import type { ClientConfig } from '../../client-config/config-file.js'
import type { GeneratedConfig } from '../../client-config/merged-config.js'
import { hasAddress } from '../../clusters/cluster.js'
import { groupBy } from '../../common/group-by.js'
import { counted, shellWord } from '../../common/text.js'
import { configPath, programPath } from '../../hsm/installed-config.js'
import { ifConfigIsRejected } from '../catalog/command-words.js'
import { columns, marks } from '../terminal/style.js'

type ConfigResult = ClientConfig & {
  readonly servers: GeneratedConfig['servers']
  readonly path: string
  readonly diff: string
  readonly changed: boolean
}

/**
 * `config generate`. An existing file's difference is printed before it.
 * @param writeCommand the typed command without `--check`
 */
export const renderConfigResult = (
  result: ConfigResult,
  before: ClientConfig | null,
  writeCommand: string,
): string => {
  const { path, utility, servers, diff, changed } = result
  const isNew = before === null
  const { ok, failed } = marks()
  const hsms = counted(servers.length, 'HSM')
  if (diff === '') return `${ok} ${path} is up to date (${hsms})`
  if (!changed) {
    const [state, action] = isNew ? ['missing or empty', 'Write'] : ['out of date', 'Update']
    const ids = before?.utility === 'cmu' ? serverRows(result, hostnamesOf(before)) : []
    return [
      `${failed} ${path} is ${state}`,
      ...(ids.length > 0 ? ['After an update:', ...columns(ids)] : []),
      `${action} it:\n  ${writeCommand}`,
    ].join('\n')
  }
  // Only CMU addresses HSMs by server ID.
  const rows =
    utility === 'cmu'
      ? serverRows(result, hostnamesOf(before))
      : [...groupBy(servers, ({ clusterId }) => clusterId)].map(([clusterId, members]) => {
          return [members[0].region, clusterId, members.map(hostnameOf).join(', ')]
        })
  const file = shellWord(path)
  // A program that reads this file anyway may have no such option.
  const option = resolve(path) === resolve(configPath(utility)) ? '' : ` --config ${file}`
  const args =
    utility === 'cmu' ? file : `interactive${option} --cluster-id ${servers[0]?.clusterId}`
  return [
    `${ok} ${isNew ? 'Wrote' : 'Updated'} ${path} with ${hsms}`,
    ...columns(rows),
    `Try it with ${utility === 'cmu' ? 'CMU' : 'CloudHSM CLI'}:`,
    `  ${shellWord(programPath(utility))} ${args}`,
    ...(utility === 'cmu' || option === '' ? [] : [ifConfigIsRejected()]),
  ].join('\n')
}

/** CMU's addresses, by server ID. */
const hostnamesOf = (config: ClientConfig | null): readonly string[] =>
  config?.utility === 'cmu' ? config.document.servers.map(({ hostname }) => hostname) : []

/** Scripts name HSMs by server ID, so these rows say which IDs have changed. */
const serverRows = (result: ConfigResult, before: readonly string[]) => {
  const hostnames = hostnamesOf(result)
  const isServer = (serverId: number, hostname: string) => {
    const hsm = result.servers[serverId]
    return hsm ? hasAddress(hsm, hostname) : hostname === hostnames[serverId]
  }
  const rows = hostnames.map((hostname, serverId) => {
    const { region = '', hsmId = 'not in the family' } = result.servers[serverId] ?? {}
    const was = before.findIndex((old) => isServer(serverId, old))
    const row = [`server ${serverId}`, region, hsmId, hostname]
    if (before.length === 0 || was === serverId) return row
    return [...row, was < 0 ? '(new)' : `(was ${was})`]
  })
  const removed = before.flatMap((old, was) => {
    const stays = hostnames.some((_, serverId) => isServer(serverId, old))
    return stays || !isHostname(old) ? [] : [['removed', '', '', old, `(was ${was})`]]
  })
  return [...rows, ...removed]
}
