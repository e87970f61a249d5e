import { BaseCommand } from '../../cli/base-command.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { readLock, rotationLocks } from '../../cli/inputs/locks.js'
import { rotationFilterOf } from '../../cli/inputs/rotation-filter.js'
import { flagsOf } from '../../cli/options/flags.js'
import { refusal, usageError } from '../../common/errors.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import { confirm } from '../../host/terminal/question.js'
import { lockedBy } from '../../locks/cluster-lock.js'
import { journalDirectory } from '../../rotation/journal/journal-directory.js'
import { readJournalState } from '../../rotation/status.js'

export default class RotateForceUnlock extends BaseCommand {
  static override summary = 'Remove the locks that a killed rotation left in the lock table.'
  static override description = "Use it if you can't wait the few minutes until they expire, or if an item is damaged."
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
    const found = await (await rotationLocks(flags)).find(rotationId ?? undefined, clusterIds)
    const locks = found.filter(({ clusterId }) => clusterIds.length === 0 || clusterIds.includes(clusterId))

    // Only this host's own lock shows that. An item of the table may name any process.
    const running = locks.find(({ remove }) => remove === null)
    if (running?.holder) throw lockedBy(running.clusterId, running.holder)
    const doubtful = locks.find(({ process }) => process !== 'gone')
    if (doubtful !== undefined && !flags.yes) {
      const { holder, clusterId } = doubtful
      const who = holder === null ? `every rotation of ${clusterId}` : `process ${holder.pid} on ${holder.host}`
      if (!(await confirm(`Has ${who} stopped? If it still runs, two rotations could change the same HSMs.`))) {
        throw refusal('DECLINED', 'no lock was removed', [{ text: `If ${who} has stopped`, flags: { yes: true } }])
      }
    }

    const removed: ClusterId[] = []
    for (const { clusterId, remove } of locks) if (await remove?.()) removed.push(clusterId)
    const where = table === undefined ? 'on this host. To check a lock table, add --lock.' : `in ${table}`
    this.log(removed.length === 0 ? `Found no lock to remove ${where}` : `Unlocked ${removed.join(', ')} ${where}`)
    return { rotationId, removed }
  }
}

const clustersInJournal = async (rotationId: RotationId | null): Promise<readonly ClusterId[]> => {
  const state = rotationId && (await readJournalState(journalDirectory(), rotationId))
  return state?.record.clusters.map(({ clusterId }) => clusterId) ?? []
}
