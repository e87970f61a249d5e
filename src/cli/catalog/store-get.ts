import { existsSync } from 'node:fs'
import { userKeysIn } from '../../family/members.js'
import type { Settings } from '../../family/settings.js'
import type { Summary } from '../../rotation/history/summary.js'
import { type CommandLine, type FlagChanges, formatCommand, typedValues } from '../command-line.js'
import { Situation } from './situation.js'

/** The `store get` command that copies a password of a rotation's first user. */
export const storeGet = (
  summary: Summary,
  line: CommandLine,
  settings: Settings,
  flags: FlagChanges,
): string => {
  const { subjects, firstUser } = new Situation(summary, line)
  const { clusters = [], alternate = null } = subjects ?? {}
  const isFamilys = line.family !== null && typedValues(line, 'user').length === 0
  const isFamilysUser =
    isFamilys && (alternate !== null || userKeysIn(settings).join() === firstUser[0])
  // `store get` has no `--source`, so without a family it needs the Region of a secret that has no
  // ARN.
  const { store } = settings
  const needsRegion =
    line.family === null && store?.kind === 'secretsmanager' && !store.id.startsWith('arn:')
  return formatCommand(line, 'store get', {
    ...(needsRegion &&
      clusters.length > 0 && { region: clusters.slice(0, 1).map(({ region }) => region) }),
    user: isFamilysUser ? false : firstUser,
    ...(alternate !== null && !isFamilysUser && { alternate: true }),
    ...flags,
    // The file may be left from an earlier rotation.
    force: existsSync(String(flags['to']).replace('file:', '')),
  })
}
