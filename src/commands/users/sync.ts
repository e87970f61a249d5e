import { Flags } from '@oclif/core'
import { clusterFlags } from '../../cli/clusters-command.js'
import { familyArg, settingsFlags, transcriptFlag } from '../../cli/flags.js'
import { parseUser, UsersCommand, userChangeFlags } from '../../cli/users-command.js'
import { renderSyncPlan, renderSyncResult } from '../../cli/views/user-change.js'
import type { HsmUserRef } from '../../core/model/hsm-user.js'
import { syncUser } from '../../users/sync-user.js'

const VIEWS = { question: () => 'Copy the user?', plan: renderSyncPlan, result: renderSyncResult }

const userOrIdFlag = Flags.custom<HsmUserRef | number>({
  helpValue: 'NAME|ID',
  parse: async (text) => (/^\d{1,5}$/.test(text) ? Number(text) : parseUser(text)),
})

/** Runs `lockstep users sync`, which copies one user with `syncUser` or `user replicate`. */
export default class UsersSync extends UsersCommand {
  static override summary = 'Copy a user and its password to other HSMs (syncUser).'
  static override description =
    "With CMU, it runs syncUser, which creates or overwrites the user. To overwrite a password, --from must name one HSM, or a place in which only one HSM has the user. With CloudHSM CLI, it runs user replicate, which is only for a user that is missing. That works on whole clusters, so name clusters or Regions instead of HSMs. Server IDs are those of this host's client config. You don't need a lockstep.yaml. If lockstep rotates the user's password, use lockstep repair instead."
  static override examples = [
    'lockstep users sync --user app_batch --from us-east-1 --to eu-west-1',
    'lockstep users sync --user app_batch --from hsm-aaaaaaaaaaa --to eu-west-1',
    'lockstep users sync --user 6 --from 0 --to 1',
    'lockstep users sync --cluster cluster-aaaaaaaaaaa --user app_batch --from hsm-aaaaaaaaaaa --to hsm-bbbbbbbbbbb',
  ]
  static override args = { family: familyArg }
  static override flags = {
    user: userOrIdFlag({
      summary: 'Copy this user: its name, CO:NAME for an admin, or with CMU its user ID',
      required: true,
    }),
    from: Flags.string({
      summary: 'Copy the user from this Region, cluster, HSM or server ID',
      helpValue: 'PLACE',
      required: true,
    }),
    ...userChangeFlags,
    ...settingsFlags,
    ...clusterFlags,
    transcript: transcriptFlag,
  }

  async run(): Promise<object> {
    const { args, flags } = await this.parse(UsersSync)
    const { user, from, to, admin, 'admin-password': adminPasswords, 'dry-run': dryRun } = flags
    const clones = await this.openClones(args.family, flags, { changesUser: true })
    return this.changeUser(clones, VIEWS, (confirm) =>
      syncUser(clones, { user, from, to, admin, adminPasswords, dryRun, confirm }),
    )
  }
}
