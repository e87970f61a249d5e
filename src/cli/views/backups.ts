import { counted } from '../../common/text.js'
import { renderTable } from '../../host/terminal/table.js'
import type { ListedBackup } from '../../report/backups.js'

/** `--json` has all of them. */
const MAX_COMMANDS = 10

/** What `clusters backups` prints: the backups that may have the old password, and what to do about them. */
export const renderBackups = (rotationId: string, backups: readonly ListedBackup[]): string => {
  const doubtful = backups.filter(({ password }) => password !== 'new')
  const all = counted(backups.length, 'backup')
  if (doubtful.length === 0) return `No backup has a password from before ${rotationId} (${all} checked).`

  const rows = doubtful.map(({ region, backupId, clusterId, createdAt, state, password }) => {
    return [region, backupId, clusterId, createdAt?.slice(0, 16).replace('T', ' ') ?? 'unknown', state, password]
  })
  const commands = doubtful.flatMap(({ deleteCommand }) => deleteCommand ?? [])
  const lines = [
    `${doubtful.length} of ${all} may have a password from before ${rotationId}:`,
    renderTable(['REGION', 'BACKUP', 'CLUSTER', 'CREATED (UTC)', 'STATE', 'PASSWORD'], rows, undefined, ['REGION']),
    '',
    'If you restore one of them, rotate again.',
  ]
  if (commands.length > 0) {
    lines.push('These have a newer backup in their Region with the new password. To delete them:')
    lines.push(...commands.slice(0, MAX_COMMANDS).map((command) => `  ${command}`))
  }
  if (commands.length > MAX_COMMANDS) lines.push(`${commands.length - MAX_COMMANDS} more commands are in --json.`)
  return lines.join('\n')
}
