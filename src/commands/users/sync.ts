import { Flags } from '@oclif/core'
import { EXIT, LockstepError } from '../../common/errors.js'
import { type HsmUserRef, readUserRef } from '../../common/hsm-user.js'
import { ClustersCommand, clusterFlags } from '../../ui/clusters-command.js'
import { renderError } from '../../ui/errors.js'
import {
  adminPasswordFlag,
  dryRunFlag,
  familyArg,
  fileFlag,
  transcriptFlag,
  verboseFlag,
  yesFlag,
} from '../../ui/flags.js'
import { renderSyncPlan, renderSyncResult } from '../../ui/views/users.js'
import { openClones } from '../../users/clones.js'
import { type SyncPlan, type SyncResult, syncUser } from '../../users/sync-user.js'

const userFlag = Flags.custom<HsmUserRef>({
  helpValue: 'NAME',
  async parse(text) {
    const user = readUserRef(text)
    if (user !== null) return user
    throw new LockstepError('USAGE', 'expected a user, such as app_crypto or CO:admin')
  },
})

export default class UsersSync extends ClustersCommand {
  static override summary = 'Replicate one user, with whatever password it has, to other HSMs.'
  static override description =
    "It runs CMU's syncUser, which also overwrites, or CloudHSM CLI's user replicate, which creates. It needs no lockstep.yaml. A PLACE is a Region or a cluster, and with CMU also an HSM, or its server ID in this host's client config. If lockstep has the user's password, use lockstep repair."
  static override examples = [
    'lockstep users sync payments --user app_batch --from us-east-1',
    'lockstep users sync --cluster cluster-aaaaaaaaaaa --user app_batch --from us-east-1 --to hsm-bbbbbbbbbbb',
  ]
  static override args = { family: familyArg }
  static override flags = {
    ...clusterFlags,
    user: userFlag({ summary: 'Replicate this user; CO:NAME for an admin', required: true }),
    from: Flags.string({ summary: 'Replicate it from here', helpValue: 'PLACE', required: true }),
    to: Flags.string({
      summary: 'Replicate it to here; by default everywhere else',
      helpValue: 'PLACE',
      multiple: true,
      multipleNonGreedy: true,
      delimiter: ',',
    }),
    admin: userFlag({ summary: "Log in as this admin; by default the family's, or admin" }),
    'admin-password': adminPasswordFlag,
    yes: yesFlag,
    'dry-run': dryRunFlag,
    file: fileFlag,
    verbose: verboseFlag,
    transcript: transcriptFlag,
  }

  async run(): Promise<SyncResult | { plan: SyncPlan }> {
    const { args, flags } = await this.parse(UsersSync)
    const adminPasswords = flags['admin-password']
    const from = await this.openClusters(args.family, flags, { adminPasswords })
    // A family with a mistake stops the command, because its state may have the user's password.
    const otherFamilies = await this.openOtherFamilies(from, flags.file)
    const clones = await openClones(from, { transcript: this.transcript, otherFamilies })
    const result = await syncUser(clones, {
      user: flags.user,
      from: flags.from,
      to: flags.to,
      admin: flags.admin && { type: 'CO', name: flags.admin.name },
      adminPasswords,
      asksPerson: !flags.yes,
      confirm: async (plan) => {
        if (flags['dry-run']) return false
        this.operator.note(renderSyncPlan(plan), '')
        return flags.yes || this.operator.askYesNo('Replicate the user?')
      },
    })
    if (flags['dry-run']) {
      this.log(renderSyncPlan(result.plan))
      return { plan: result.plan }
    }
    if (result.outcome === 'declined')
      throw new LockstepError('INTERRUPTED', 'canceled; nothing has changed')
    this.log(renderSyncResult(result))
    if (result.error !== null) {
      this.operator.note(renderError(result.error))
      process.exitCode = EXIT.doneWithIssues
    }
    return result
  }
}
