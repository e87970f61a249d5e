import { adviseOnVerdicts, errorOfTargets } from '../../cli/advice/users.js'
import { BaseCommand } from '../../cli/base-command.js'
import { renderError, renderNext } from '../../cli/error-report.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { listedHsms } from '../../cli/inputs/listed-hsms.js'
import { lockChoice } from '../../cli/inputs/lock-choice.js'
import { rotationState } from '../../cli/inputs/locks.js'
import { flagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { renderVerdicts } from '../../cli/views/users.js'
import { EXIT } from '../../common/errors.js'
import { parseUserRef, userKey } from '../../common/hsm-user.js'
import { checkStateFolder } from '../../host/folders.js'
import { whereOf } from '../../hsm/target.js'
import { LoginGate } from '../../rotation/login-gate.js'
import { requireTypable } from '../../secrets/password.js'
import { parseSecretForm } from '../../secrets/secret-form.js'
import { secretSource } from '../../secrets/secret-source.js'
import { verifyPassword } from '../../users/verify.js'

export default class UsersVerify extends BaseCommand {
  static override summary = 'Log in with a password to see which HSMs accept it.'
  static override description =
    `A wrong password costs one failed login on each HSM. Users that have MFA, or are close to being locked, aren't checked.

${exitCodes({ 0: 'every HSM accepts it', 2: 'usage', 3: "some HSMs didn't answer", 6: "some refuse it, or weren't checked" })}`
  static override usage = ['--source CLUSTER --destination CLUSTER... --user CU:NAME --password SECRET']
  static override examples = ['<%= config.bin %> <%= command.id %> payments --user CU:app_crypto --password prompt']
  static override args = familyArg
  static override flags = flagsOf('users verify')

  async run() {
    const { flags } = await this.parse(UsersVerify)
    const note = (text: string) => this.note(text)
    const user = parseUserRef(requireFlag(flags.user, '--user', '--user CU:app_crypto'))
    const form = parseSecretForm(requireFlag(flags.password, '--password', '--password prompt'), '--password')
    const { client, targets, problems } = await listedHsms(flags, note)
    await checkStateFolder()
    const { failedLogins, clock } = await rotationState(lockChoice(flags, client.utility, note))
    const use = { flag: '--password', what: `password of ${userKey(user)}`, ofUser: true }
    const password = await secretSource().resolve(form, use)
    requireTypable(password, userKey(user))

    const gate = new LoginGate(failedLogins, { lockoutLimit: flags['lockout-limit'], now: clock.now })
    const verdicts = await verifyPassword({ targets, user, password }, { client, gate })
    const { results } = verdicts
    const next = adviseOnVerdicts(user, results, { line: this.line, family: this.family, utility: client.utility })
    const error = errorOfTargets([...problems, ...verdicts.problems], this.line)
    if (results.some(({ result }) => result !== 'accepted')) process.exitCode = EXIT.differences
    if (error !== null) process.exitCode = EXIT.refused

    if (results.length > 0) this.log([userKey(user), ...renderVerdicts(results), ...renderNext(next)].join('\n'))
    if (error !== null && !this.jsonEnabled()) this.note(renderError(error))
    const logins = results.map(({ target, ...verdict }) => ({ ...whereOf(target), ...verdict }))
    return { user: userKey(user), logins, next, error }
  }
}
