import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'

export default class RotateForceUnlock extends FamilyCommand {
  static override summary = 'Remove the locks that a killed rotation left in the lock table.'
  static override description =
    "Use it if an item is damaged, or if you can't wait the few minutes until they expire. To continue that rotation, you don't need it: resume and rollback take its locks over."
  static exitCodes = { 0: 'unlocked', 3: 'declined', 5: 'still running' }
  static override examples = [
    'lockstep rotate force-unlock payments',
    'lockstep rotate force-unlock payments --lock dynamodb:us-east-1/hsm-rotations',
  ]
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.rotationFlag,
    ...shared.yesFlag,
    ...shared.identityFlags,
    lock: { ...shared.lockFlag.lock, helpGroup: 'main' },
    ...shared.fileFlag,
  }

  async run() {
    const { args, flags } = await this.parse(RotateForceUnlock)
    const family = await this.open(args.family)
    const { rotationId } = this
    const removed = await family.forceUnlock({ rotationId, confirmed: flags.yes })
    const { lock } = family.settings
    const where = lock ? `in ${lock.table}` : 'on this host. To check a lock table, add --lock.'
    const what = removed.length === 0 ? 'Found no lock to remove' : `Unlocked ${removed.join(', ')}`
    this.log(`${what} ${where}`)
    return { rotationId: rotationId ?? null, removed, table: lock?.table ?? null }
  }
}
