import { adviseOnVerdicts } from '../../cli/advice/users-commands.js'
import { BaseCommand } from '../../cli/base-command.js'
import { renderNext } from '../../cli/error-report.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { currentAws } from '../../cli/inputs/aws.js'
import { listedHsms, reportProblems } from '../../cli/inputs/listed-hsms.js'
import { rotationState } from '../../cli/inputs/locks.js'
import { flagsOf, requireFlags } from '../../cli/options/flags.js'
import { loginOf, renderVerdicts } from '../../cli/views/users.js'
import { EXIT } from '../../common/errors.js'
import { parseUserRef, userKey } from '../../common/hsm-user.js'
import { checkStateFolder } from '../../host/folders.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import { requireTypable } from '../../secrets/password.js'
import { parseSecretForm } from '../../secrets/secret-form.js'
import { secretSource } from '../../secrets/secret-source.js'
import { verifyPassword } from '../../users/verify.js'

export default class UsersVerify extends BaseCommand {
  static override summary = 'Log in with a password to see which HSMs accept it.'
  static override description = `A wrong password counts as one failed login on each HSM.
Skips a user that has MFA or is close to being locked.`
  static exitCodes = { 0: 'all accept it', 3: "some didn't answer", 6: 'not verified everywhere' }
  static override examples = [
    'lockstep users verify payments --user CU:app_crypto --password prompt',
  ]
  static override args = familyArg
  static override flags = flagsOf('users verify')

  async run() {
    const { flags } = await this.parse(UsersVerify)
    const { note, verbose } = this.output
    requireFlags(flags, 'source', 'user', 'password')
    const user = parseUserRef(flags.user)
    const form = parseSecretForm(flags.password, '--password')
    const hsms = await listedHsms(flags, note)
    await checkStateFolder()
    const { failedLogins, clock } = await rotationState(flags, hsms.client.utility, note)
    const use = { flag: '--password', what: `password of ${userKey(user)}`, ofUser: true }
    const password = await secretSource(currentAws()).resolve(form, use)
    requireTypable(password, userKey(user))

    const gate = new LoginGate(failedLogins, {
      lockoutLimit: flags['lockout-limit'],
      now: clock.now,
    })
    const verdicts = await verifyPassword(hsms, { user, password }, gate)
    const { results } = verdicts
    const next = adviseOnVerdicts(user, results, {
      line: this.line,
      family: this.family,
      utility: hsms.client.utility,
    })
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
