import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { readLock, rotationLocks } from '../../cli/inputs/locks.js'
import { rotationFilterOf } from '../../cli/inputs/rotation-filter.js'
import { flagsOf } from '../../cli/options/flags.js'
import { usageError } from '../../common/errors.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import { confirm } from '../../host/terminal/question.js'
import { forceUnlock } from '../../locks/force-unlock.js'
import { readJournalState } from '../../rotation/history/status.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'

export default class RotateForceUnlock extends BaseCommand {
  static override summary = 'Remove the locks that a killed rotation left in the lock table.'
  static override description =
    "Use it if you can't wait the few minutes until they expire, or if an item is damaged."
  static exitCodes = { 0: 'unlocked', 3: 'declined', 5: 'still running' }
  static override examples = [
    'lockstep rotate force-unlock payments',
    'lockstep rotate force-unlock --source cluster-aaaaaaaaaaa --lock dynamodb:us-east-1/hsm-rotations',
  ]
  static override args = familyArg
  static override flags = flagsOf('rotate force-unlock')

  async run(): Promise<{ rotationId: RotationId | null; removed: readonly ClusterId[] }> {
    const { flags } = await this.parse(RotateForceUnlock)
    const { rotationId, clusterIds: named } = rotationFilterOf(flags)
    const table = readLock(flags)?.table
    const clusterIds = named.length > 0 ? named : await clustersInJournal(rotationId)
    if (clusterIds.length === 0 && (table !== undefined || rotationId === null)) {
      throw usageError('FLAG_MISSING', '--source is missing', ['Name the family, or its clusters.'])
    }
    const removed = await forceUnlock(await rotationLocks(flags), {
      rotationId,
      clusterIds,
      confirm: async (question) => flags.yes || confirm(question),
    })
    const where =
      table === undefined ? 'on this host. To check a lock table, add --lock.' : `in ${table}`
    this.log(
      removed.length === 0
        ? `Found no lock to remove ${where}`
        : `Unlocked ${removed.join(', ')} ${where}`,
    )
    return { rotationId, removed }
  }
}

const clustersInJournal = async (rotationId: RotationId | null): Promise<readonly ClusterId[]> => {
  const state = rotationId && (await readJournalState(journalDirectory(), rotationId))
  return state?.record.clusters.map(({ clusterId }) => clusterId) ?? []
}
