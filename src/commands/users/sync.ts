import { Flags } from '@oclif/core'
import { EXIT, LockstepError } from '../../common/errors.js'
import { type HsmUserRef, parseUserRef } from '../../common/hsm-user.js'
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

const userFlag = Flags.custom<HsmUserRef | number>({
  helpValue: 'NAME|ID',
  parse: async (text) => (/^\d{1,5}$/.test(text) ? Number(text) : parseUser(text)),
})

const adminFlag = Flags.custom<HsmUserRef>({
  helpValue: 'NAME',
  parse: async (text) => ({ type: 'CO', name: parseUser(text).name }),
})

export default class UsersSync extends ClustersCommand {
  static override summary =
    "Copy one user, with whatever password it has, to other HSMs (AWS's syncUser)."
  static override description =
    "With CMU, it runs syncUser, which creates or overwrites the user. With CloudHSM CLI, it runs user replicate, which works on whole clusters, and is only for a user that is missing. Server IDs are those of this host's client config. You don't need a lockstep.yaml. If lockstep has stored the user's password, use lockstep repair instead."
  static override examples = [
    'lockstep users sync --user 6 --from 0 --to 1',
    'lockstep users sync payments --user app_batch --from us-east-1',
    'lockstep users sync --cluster cluster-aaaaaaaaaaa --user app_batch --from us-east-1 --to hsm-bbbbbbbbbbb',
  ]
  static override args = { family: familyArg }
  static override flags = {
    ...clusterFlags,
    user: userFlag({
      summary: 'Copy this user: its name, CO:NAME for an admin, or with CMU its user ID',
      required: true,
    }),
    from: Flags.string({
      summary: 'Copy the user from this Region, cluster, HSM or server ID',
      helpValue: 'PLACE',
      required: true,
    }),
    to: Flags.string({
      summary: 'Copy the user to this place; by default to all others',
      helpValue: 'PLACE',
      multiple: true,
      multipleNonGreedy: true,
      delimiter: ',',
    }),
    admin: adminFlag({ summary: "Log in as this admin; by default the family's, or admin" }),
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
    // Unlike in `users list`, a mistake in another family's settings stops the command, because
    // that family's state may store this user's password.
    const otherFamilies = await this.openOtherFamilies(from, flags.file)
    const clones = await openClones(from, { transcript: this.transcript, otherFamilies })
    const result = await syncUser(clones, {
      user: flags.user,
      from: flags.from,
      to: flags.to,
      admin: flags.admin,
      adminPasswords,
      confirm: async (plan) => {
        if (flags['dry-run']) return false
        this.operator.note(...renderSyncPlan(plan), '')
        return flags.yes || this.operator.askYesNo('Copy the user?')
      },
    })
    if (flags['dry-run']) {
      this.print(...renderSyncPlan(result.plan))
      return { plan: result.plan }
    }
    if (result.outcome === 'declined') this.cancel()
    else this.print(...renderSyncResult(result))
    if (result.error !== null) {
      this.operator.note(...renderError(result.error))
      process.exitCode = EXIT.doneWithIssues
    }
    return result
  }
}

function parseUser(text: string): HsmUserRef {
  const user = parseUserRef(text)
  if (user !== null) return user
  throw new LockstepError('USAGE', 'expected a user, such as app_crypto or CO:admin')
}
