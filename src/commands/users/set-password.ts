import { clusterFlags } from '../../cli/clusters-command.js'
import { familyArg, settingsFlags, skipFlag, transcriptFlag } from '../../cli/flags.js'
import { passwordFlag, UsersCommand, userChangeFlags, userFlag } from '../../cli/users-command.js'
import { renderPasswordPlan, renderPasswordResult } from '../../cli/views/user-change.js'
import { PROMPT_SOURCE } from '../../family/settings/password-source.js'
import type { UserPlan } from '../../users/change-user.js'
import { setPassword } from '../../users/set-password.js'

const VIEWS = {
  question: ({ unlocks }: UserPlan) => (unlocks ? 'Unlock the user?' : 'Set the password?'),
  plan: renderPasswordPlan,
  result: renderPasswordResult,
}

/** Runs `lockstep users set-password`. It's also the base class of `users unlock`. */
export default class UsersSetPassword extends UsersCommand {
  static override summary = "Set a user's password on every HSM (changePswd)."
  static override description =
    "It runs changePswd or user change-password as an admin, and verifies each write by a login. It creates no user, stores no password, and needs no lockstep.yaml. If lockstep rotates the user's password, use lockstep repair instead."
  static override examples = [
    'lockstep users set-password --user app_batch',
    'lockstep users set-password --user CO:admin --to eu-west-1 --admin second_officer',
  ]
  static override args = { family: familyArg }
  static override flags = {
    user: userFlag({ summary: 'Change this user; CO:NAME for an admin', required: true }),
    password: passwordFlag(),
    ...userChangeFlags,
    skip: skipFlag,
    ...settingsFlags,
    ...clusterFlags,
    transcript: transcriptFlag,
  }

  /** Whether to change only the HSMs that list the user as locked, unless `--to` is given. */
  protected readonly unlocks: boolean = false

  async run(): Promise<object> {
    const { args, flags } = await this.parse(UsersSetPassword)
    const {
      user,
      password = PROMPT_SOURCE,
      to,
      admin,
      'admin-password': adminPasswords,
      'dry-run': dryRun,
    } = flags
    const clones = await this.openClones(args.family, flags, { changesUser: true })
    const { unlocks } = this
    return this.changeUser(clones, VIEWS, (confirm) =>
      setPassword(clones, { user, password, to, unlocks, admin, adminPasswords, dryRun, confirm }),
    )
  }
}
