import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { flagsOf } from '../../cli/options/flags.js'
import { RotationCommand } from '../../cli/rotation-command.js'
import { readTarget } from '../../cli/rotation-target.js'
import { silenceLimits } from '../../cli/run-options.js'
import { readSigning } from '../../cli/signing.js'
import { withRole } from '../../domain/cluster.js'
import { MAX_SESSIONS } from '../../domain/hsm-console.js'
import type { RotationId } from '../../domain/ids.js'
import type { RotationDocument } from '../../domain/rotation/outcome.js'
import { recoverRotation } from '../../use-cases/rotation/open/recover.js'

export default class RotateRecover extends RotationCommand {
  static override summary = 'Begin the journal of a rotation anew, when it was lost.'
  static override description =
    `The store says which rotation it was and holds its credentials; each HSM is asked by at most one login per user, and none
on which the user is near its lock-out. Nothing is changed. Afterwards rotate resume goes on, or rotate rollback goes
back where a login with the current credential of the store succeeded. Before the logins it waits out the command time-out.
A journal that is broken or empty is kept under another name, and never repaired.

${exitCodes({
  1: 'unexpected failure',
  2: 'a flag is wrong',
  3: 'no rotation is under way, or its journal is here; or a fact found by asking forbids it',
  4: 'the cells are rebuilt, as far as it was not interrupted; rotate resume goes on',
  5: 'another run works on one of the clusters',
  130: 'interrupted before the journal was begun',
})}`
  static override usage = ['--source CLUSTER --destination CLUSTER... --user CU:NAME... --store STORE']
  static override examples = [
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --destination eu-west-1/cluster-bbbbbbbbbbb --user CU:app_crypto --store file:credentials.age --store-passphrase prompt',
  ]
  static override args = familyArg
  static override flags = flagsOf(
    'CLUSTERS',
    'STORE',
    'NOTIFICATIONS',
    'RECORD',
    'AWS',
    'file',
    'user',
    'leave-out',
    'lockout-limit',
    'silence-timeout',
    'lock',
    'user-mfa',
    'approver-key',
    'wait-for-approval',
  )

  async run(): Promise<RotationDocument> {
    const { flags } = await this.parse(RotateRecover)
    await this.notify(flags)
    const target = await readTarget(flags, null, this.wiring)
    const clusters = [target.request.source, ...target.request.destinations]
    const signing = await readSigning(flags, { clusters, officers: [], users: target.users }, this.wiring)
    const lockForm = this.lockForm(flags)
    const store = await this.openStore(flags, await this.wiring.secrets(), { mayBeNew: () => false })
    // A cluster that is gone for good can still be left out by name.
    const knownBefore = (await store.read('pending'))?.clusters ?? []
    const { chosen, config } = await this.find({ ...target, request: { ...target.request, knownBefore } })
    const hsms = await this.console(flags, config, chosen.roster)
    const taking = [chosen.source, ...chosen.destinations].map(withRole)
    await this.noteWho(flags, { clusters: taking, scope: target.scope, signing }, hsms)
    const lock = this.lockChoice(lockForm, flags, config.utility)
    const { locks, clock, refusedLogins, shelf } = await this.wiring.rotationPorts(lock)
    // Plain lines: there are no stages that a list could show.
    const { progress } = await this.progressView({ plain: true })
    // Nothing in hand has to be finished: what is not asked stays unknown.
    let begun: RotationId | null = null as RotationId | null
    const stop = await this.listenToLeave(
      () => begun,
      () => begun !== null,
    )
    const rotation = await recoverRotation(
      {
        chosen,
        users: target.users,
        config,
        commandMs: silenceLimits(flags, config.utility).commandMs,
      },
      {
        console: hsms,
        refusedLogins,
        signing,
        lockoutLimit: flags['lockout-limit'],
        concurrency: MAX_SESSIONS,
        stop,
        locks,
        shelf: {
          ...shelf,
          create: async (facts) => {
            const created = await shelf.create(facts)
            begun = facts.rotationId
            return created
          },
          reopen: async (rotationId, entry) => {
            const reopened = await shelf.reopen(rotationId, entry)
            begun = rotationId
            return reopened
          },
        },
        store,
        clock,
        progress,
        ...this.invocation(),
      },
    )
    const document = await this.showRotation(rotation)
    stop.release()
    return document
  }
}
