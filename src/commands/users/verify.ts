import { Flags } from '@oclif/core'
import { adviseOnVerdicts, reportProblems } from '../../cli/advice/users-commands.js'
import { renderNext } from '../../cli/error-report.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { loginOf, renderVerdicts } from '../../cli/views/users.js'
import { userKey } from '../../common/hsm-user.js'

export default class UsersVerify extends FamilyCommand {
  static override summary = 'Log in with a password to see which HSMs accept it.'
  static override description = `A wrong password counts as one failed login on each HSM.
Skips a user that has MFA or is close to being locked.`
  static exitCodes = { 0: 'all accept it', 3: "some didn't answer", 6: 'not verified everywhere' }
  static override examples = [
    'lockstep users verify payments --user CU:app_crypto --password prompt',
  ]
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    user: Flags.string({ summary: 'User to log in as', helpValue: 'CU:NAME' }),
    password: shared.secretFlag({ summary: 'Password to verify by login' }),
    ...shared.lockoutFlag,
    ...shared.hsmFlags,
    ...shared.lockFlag,
  }

  async run() {
    const { args, flags } = await this.parse(UsersVerify)
    const { verbose } = flags
    const family = await this.open(args.family)
    const { settings } = family
    const needed = { source: settings.source, user: settings.users, password: flags.password }
    this.requireFlags(needed, 'source', 'user', 'password')
    const verdicts = await family.verifyPassword(this.readSecretFlag('password', needed.password))
    const { user, results, utility } = verdicts
    const next = adviseOnVerdicts(user, results, { line: this.line, settings, utility })
    if (results.some(({ result }) => result !== 'accepted')) process.exitCode = EXIT.issues

    if (results.length > 0)
      this.log([...renderVerdicts(user, verdicts, verbose), ...renderNext(next)].join('\n'))
    const logins = results.map(loginOf)
    return {
      user: userKey(user),
      logins,
      next,
      error: reportProblems(verdicts.problems, this.output),
    }
  }
}
