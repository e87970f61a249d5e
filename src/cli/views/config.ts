import { resolve } from 'node:path'
import { hostnameOf } from '../../client-config/addresses.js'
import type { GeneratedConfig } from '../../client-config/merged-config.js'
import { groupBy } from '../../common/group-by.js'
import { counted, shellWord } from '../../common/text.js'
import { configPath, programPath } from '../../hsm/installed-config.js'
import { ifConfigIsRejected } from '../catalog/command-words.js'
import { columns, marks } from '../terminal/style.js'

interface ConfigResult extends Pick<GeneratedConfig, 'servers'> {
  readonly path: string
  readonly utility: GeneratedConfig['config']['utility']
  readonly diff: string
  readonly changed: boolean
}

/**
 * `config generate`. An existing file's difference is printed before it.
 * @param writeCommand the typed command without `--check`
 */
export const renderConfigResult = (
  result: ConfigResult,
  isNew: boolean,
  writeCommand: string,
): string => {
  const { path, utility, servers, diff, changed } = result
  const { ok, failed } = marks()
  const hsms = counted(servers.length, 'HSM')
  if (diff === '') return `${ok} ${path} is up to date (${hsms})`
  if (!changed) {
    const [state, action] = isNew ? ['missing or empty', 'Write'] : ['out of date', 'Update']
    return `${failed} ${path} is ${state}\n${action} it:\n  ${writeCommand}`
  }
  // Only CMU addresses HSMs by server ID.
  const rows =
    utility === 'cmu'
      ? servers.map(({ serverId, region, hsmId, ...hsm }) => [
          `server ${serverId}`,
          region,
          hsmId,
          hostnameOf(hsm),
        ])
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
