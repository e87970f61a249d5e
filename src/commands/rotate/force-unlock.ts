import { noteWorkDone } from '../../adapters/terminal/output.js'
import { exitCodes } from '../../cli/exit-codes.js'
import { flagsOf } from '../../cli/options/flags.js'
import { parseRotationId } from '../../cli/options/values.js'
import { RotationCommand } from '../../cli/rotation-command.js'
import type { LockFinder } from '../../domain/cluster-lock.js'
import { usageError } from '../../domain/errors.js'
import type { ClusterId, RotationId } from '../../domain/ids.js'
import { lockedRotations } from '../../use-cases/rotation/rotation-holder.js'
import { unlockRotation } from '../../use-cases/rotation/unlock-rotation.js'

interface Unlocked {
  readonly rotationId: RotationId
  readonly removed: readonly ClusterId[]
}

export default class RotateUnlock extends RotationCommand {
  static override summary = 'Remove the locks that a rotation left behind.'
  static override description =
    `Seldom needed: the lock on this machine ends with its process, and resume and rollback take over the shared ones of a
process that is certainly gone. Refused while the holder runs. Where it ran on another machine that gives no sign of life,
you are asked whether it is gone.

${exitCodes({
  0: 'removed, or the rotation that --rotation names holds none',
  2: 'a flag is wrong, or --rotation is missing',
  3: 'declined; no lock was removed',
  5: 'the holder runs',
})}`
  static override usage = ['--rotation ID']
  static override examples = [
    '<%= config.bin %> <%= command.id %> --rotation r-20260301-031500-k7q2 --lock dynamodb:hsm-rotations --yes',
  ]
  static override flags = flagsOf('rotation', 'lock', 'yes')

  async run(): Promise<Unlocked> {
    const { flags } = await this.parse(RotateUnlock)
    const lockForm = this.lockForm(flags)
    const named = flags.rotation === undefined ? null : parseRotationId(flags.rotation)
    const locks = await this.wiring.lockFinder(this.lockChoice(lockForm, {}, 'cmu'))
    const rotationId = named ?? (await this.whichIsMeant(locks))
    const removed = await unlockRotation(rotationId, locks, await this.wiring.operator(flags.yes))
    noteWorkDone()
    if (!this.jsonEnabled()) {
      this.log(removed.length === 0 ? `${rotationId} holds no lock` : `unlocked: ${removed.join(', ')}`)
    }
    return { rotationId, removed }
  }

  /** @throws {OperatorError} `FLAG_MISSING` (exit 2), naming the rotations that it can be */
  private async whichIsMeant(locks: LockFinder): Promise<never> {
    const locked = await lockedRotations(await this.wiring.journals(), locks)
    throw usageError(
      'FLAG_MISSING',
      `--rotation is missing${locked.length === 0 ? ': no rotation that is known here has left a shared lock behind, and those of this machine end with their process' : ''}`,
      locked.length === 0 ? ['lockstep rotate list'] : locked.map((rotationId) => `--rotation ${rotationId}`),
    )
  }
}
