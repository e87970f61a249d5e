import { hostname } from 'node:os'
import { BaseCommand } from '../../cli/base-command.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { rotationLocks } from '../../cli/inputs/locks.js'
import { flagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { parseRotationId } from '../../cli/options/values.js'
import { refusal } from '../../common/errors.js'
import type { ClusterId, RotationId } from '../../common/ids.js'
import { confirm } from '../../host/terminal/question.js'
import { lockedBy } from '../../locks/cluster-lock.js'
import { parseLockForm } from '../../locks/lock-form.js'

export default class RotateForceUnlock extends BaseCommand {
  static override summary = 'Remove the locks that a killed rotation left in the lock table.'
  static override description =
    `Saves the minutes until another host's lease expires. Locks on this host end with their process.

${exitCodes({ 0: 'removed, or there were none', 2: 'usage', 3: 'declined', 5: 'the process is running on this host' })}`
  static override usage = ['--rotation ID --lock dynamodb:TABLE']
  static override examples = [
    '<%= config.bin %> <%= command.id %> --rotation r-20260301-031500-k7q2 --lock dynamodb:hsm-rotations',
  ]
  static override flags = flagsOf('rotate force-unlock')

  async run(): Promise<{ rotationId: RotationId; removed: readonly ClusterId[] }> {
    const { flags } = await this.parse(RotateForceUnlock)
    const rotationId = parseRotationId(requireFlag(flags.rotation, '--rotation', 'lockstep rotate list'))
    const shared = flags.lock ? { form: parseLockForm(flags.lock), commandMs: 0, notice: () => undefined } : undefined
    const locks = await (await rotationLocks({ shared })).find(rotationId)

    const running = locks.find(({ process, holder }) => process === 'runs' && holder.host === hostname())
    if (running !== undefined) throw lockedBy(running.clusterId, running.holder)
    const { pid, host } = locks.find(({ process }) => process !== 'gone')?.holder ?? {}
    const question = `Has process ${pid} on ${host} stopped? If it still runs, two rotations could change the same HSMs.`
    if (host !== undefined && !flags.yes && !(await confirm(question))) {
      throw refusal('DECLINED', 'no lock was removed', [`If process ${pid} on ${host} has stopped, add --yes.`])
    }

    const removed: ClusterId[] = []
    for (const { clusterId, remove } of locks) if (await remove?.()) removed.push(clusterId)
    this.log(removed.length === 0 ? `${rotationId} holds no lock` : `Unlocked ${removed.join(', ')}`)
    return { rotationId, removed }
  }
}
