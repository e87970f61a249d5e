import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { listedHsms } from '../../cli/listed-hsms.js'
import { flagsOf, singleFlagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { RotationCommand } from '../../cli/rotation-command.js'
import { EXIT } from '../../domain/errors.js'
import { MAX_SESSIONS } from '../../domain/hsm-console.js'
import { type UserKey, userKey } from '../../domain/hsm-user.js'
import { parseUserRef } from '../../domain/hsm-user-text.js'
import { requireTypable } from '../../domain/password.js'
import { LoginBudget } from '../../domain/rotation/login-budget.js'
import { parseSecretForm } from '../../domain/secret-form.js'
import { type PasswordProof, provePassword } from '../../use-cases/prove-password.js'
import { proofAdvice } from '../../use-cases/rotation/prove-advice.js'

interface ProofDocument {
  readonly user: UserKey
  readonly hsms: readonly PasswordProof[]
  /** What can be done where not every HSM holds it. */
  readonly advice: readonly string[]
}

export default class UsersProve extends RotationCommand {
  static override summary = 'Say which HSMs hold this password, by one login each.'
  static override description =
    `The only way to compare passwords. A wrong one costs a failed login on every HSM that is asked; an HSM on which the user
is near its lock-out is not asked. With cloudhsm-cli a login reaches a whole cluster: where it is refused, at least one
of its HSMs does not hold the password, and it is not known which.

${exitCodes({
  0: 'every HSM holds it',
  2: 'a flag is wrong',
  3: 'a cluster was not found or cannot be used',
  6: 'some HSM does not hold it, or could not be asked',
})}`
  static override usage = ['--source CLUSTER --destination CLUSTER... --user CU:NAME --password SECRET']
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments --user CU:app_crypto --password prompt',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --user CU:app_crypto --password prompt',
  ]
  static override args = familyArg
  static override flags = {
    ...singleFlagsOf('user', 'password'),
    ...flagsOf('CLUSTERS', 'AWS', 'file', 'lockout-limit', 'silence-timeout', 'lock'),
  }

  async run(): Promise<ProofDocument> {
    const { args, flags } = await this.parse(UsersProve)
    const lockForm = this.lockForm(flags)
    const user = parseUserRef(requireFlag(flags.user, '--user', '--user CU:app_crypto'))
    const flag = '--password'
    const form = parseSecretForm(requireFlag(flags.password, flag, `${flag} prompt`), flag)
    const config = await listedHsms(flags, args.family, this.wiring, (text) => this.note(text))
    const { roster } = config
    const password = await (await this.wiring.secrets()).resolve(form, {
      flag,
      what: `password of ${userKey(user)}`,
      ofUser: true,
    })
    requireTypable(password, userKey(user))
    const lock = this.lockChoice(lockForm, flags, config.utility)
    const { refusedLogins, shelf } = await this.wiring.rotationPorts(lock)
    const hsms = await provePassword(await this.console(flags, config, roster), roster, user, password, {
      concurrency: MAX_SESSIONS,
      budget: new LoginBudget(flags['lockout-limit'], refusedLogins),
    })
    if (hsms.some(({ match }) => match !== true)) process.exitCode = EXIT.differences
    const advice = await proofAdvice({ proofs: hsms, user, config }, shelf)
    if (!this.jsonEnabled()) {
      const { renderProofs, renderSteps } = await import('../../cli/views/users.js')
      this.log(renderProofs(hsms))
      if (advice.length > 0) this.note(renderSteps(advice))
    }
    return { user: userKey(user), hsms, advice }
  }
}
