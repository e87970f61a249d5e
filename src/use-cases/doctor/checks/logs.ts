import { dirname } from 'node:path'
import { logsToTerminal } from '../../../domain/cli-config.js'
import type { Check } from '../check.js'
import { failure, ok, warning } from '../finding.js'

/** Whether the utility can write what it wants to write: its log, and its configuration for a conversation. */
export const checkLogs: Check = async ({ host, installed }) => {
  const { tempDirectory } = host
  const { unwritable } = await host.place(tempDirectory)
  if (unwritable !== null) {
    return [
      failure(tempDirectory, `${unwritable}, and the utility gets its configuration and keeps its log there`, [
        'export TMPDIR=FOLDER   with one that can be written',
      ]),
    ]
  }
  const fixed = (await installed.catch(() => null))?.fixedConfig ?? null
  const config = fixed === null ? null : await host.clientConfig('cloudhsm-cli').catch(() => null)
  if (config?.utility !== 'cloudhsm-cli')
    return [ok(tempDirectory, 'can be written, and takes the logs of the utility')]
  const file = config.document.logging?.log_file
  const configure = 'sudo /opt/cloudhsm/bin/configure-cli --log-type file --log-file FILE'
  if (file === undefined || logsToTerminal(config.document)) {
    return [warning('log', `of cloudhsm-cli goes to the terminal, among its answers, as ${fixed} says`, [configure])]
  }
  const folder = dirname(file)
  const trouble = (await host.place(folder)).unwritable
  if (trouble === null) return [ok(folder, 'can be written, and takes the log of cloudhsm-cli')]
  return [warning(folder, `${trouble}, so that cloudhsm-cli prints its log among its answers`, [configure])]
}
