import { clusterFlags } from '../../cli/clusters-command.js'
import { clustersFamilyArg, settingsFlags, skipFlag, transcriptFlag } from '../../cli/flags.js'
import { passwordFlag, UsersCommand, userFlag } from '../../cli/users-command.js'
import { renderVerification } from '../../cli/views/users.js'
import { EXIT } from '../../core/errors/errors.js'
import { PROMPT_SOURCE } from '../../family/settings/password-source.js'
import { isFailedLogin, type UserVerification, verifyUser } from '../../users/verify-user.js'

/** Runs `lockstep users verify`, which tries one password once on each HSM or cluster. */
export default class UsersVerify extends UsersCommand {
  static override summary = 'Test which HSMs accept a password you type (loginHSM).'
  static override description =
    "It logs in once on each HSM, or with CloudHSM CLI on each cluster, so a wrong password costs one failed login there. It needs no admin and no lockstep.yaml. It exits with 0 if all accept the password, with 6 if one doesn't, and with 3 if it couldn't tell."
  static override examples = [
    'lockstep users verify --user app_crypto',
    'lockstep users verify payments --user CO:admin --password file:admin-password',
  ]
  static override args = { family: clustersFamilyArg }
  static override flags = {
    user: userFlag({ summary: 'Log in as this user; CO:NAME for an admin', required: true }),
    password: passwordFlag(),
    skip: skipFlag,
    ...settingsFlags,
    ...clusterFlags,
    transcript: transcriptFlag,
  }

  async run(): Promise<UserVerification> {
    const { args, flags } = await this.parse(UsersVerify)
    const { user, password = PROMPT_SOURCE } = flags
    const result = await verifyUser(await this.openClones(args.family, flags), { user, password })
    this.print(...renderVerification(result))
    if (result.logins.some(isFailedLogin)) process.exitCode = EXIT.doneWithIssues
    else if (result.errors.length > 0) process.exitCode = EXIT.nothingChanged
    return result
  }
}
