import { hostname } from 'node:os'
import { BaseCommand } from '../../cli/base-command.js'
import { readLock, rotationLocks } from '../../cli/inputs/locks.js'
import { flagsOf } from '../../cli/options/flags.js'
import { FIND_ROTATION, parseRotationId } from '../../cli/options/values.js'
import { refusal, usageError } from '../../common/errors.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import { confirm } from '../../host/terminal/question.js'
import { lockedBy } from '../../locks/cluster-lock.js'

export default class RotateForceUnlock extends BaseCommand {
  static override summary = 'Remove the locks that a killed rotation left in the lock table.'
  static override description = "Use it if you can't wait the few minutes until they expire."
  static exitCodes = { 0: 'unlocked', 3: 'declined', 5: 'still running' }
  static override examples = [
    'lockstep rotate force-unlock --rotation r-20260301-031500-k7q2 --lock dynamodb:us-east-1/hsm-rotations',
  ]
  static override flags = flagsOf('rotate force-unlock')

  async run(): Promise<{ rotationId: RotationId; removed: readonly ClusterId[] }> {
    const { flags } = await this.parse(RotateForceUnlock)
    if (flags.rotation === undefined) throw usageError('FLAG_MISSING', '--rotation is missing', [FIND_ROTATION])
    const rotationId = parseRotationId(flags.rotation)
    const locks = await (await rotationLocks(flags)).find(rotationId)

    const running = locks.find(({ process, holder }) => process === 'runs' && holder.host === hostname())
    if (running !== undefined) throw lockedBy(running.clusterId, running.holder)
    const { pid, host } = locks.find(({ process }) => process !== 'gone')?.holder ?? {}
    const question = `Has process ${pid} on ${host} stopped? If it still runs, two rotations could change the same HSMs.`
    if (host !== undefined && !flags.yes && !(await confirm(question))) {
      throw refusal('DECLINED', 'no lock was removed', [
        { text: `If process ${pid} on ${host} has stopped`, flags: { yes: true } },
      ])
    }

    const removed: ClusterId[] = []
    for (const { clusterId, remove } of locks) if (await remove?.()) removed.push(clusterId)
    const table = readLock(flags)?.table
    const where = table === undefined ? 'on this host. To check a lock table, add --lock.' : `in ${table}`
    this.log(removed.length === 0 ? `${rotationId} holds no lock ${where}` : `Unlocked ${removed.join(', ')} ${where}`)
    return { rotationId, removed }
  }
}
