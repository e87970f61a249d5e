import { exitCodes } from '../../cli/exit-codes.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { listedHsms } from '../../cli/listed-hsms.js'
import { flagsOf } from '../../cli/options/flags.js'
import { RotationCommand } from '../../cli/rotation-command.js'
import { type DriftAdvice, driftAdvice } from '../../domain/drift-advice.js'
import { EXIT, OperatorError } from '../../domain/errors.js'
import { MAX_SESSIONS } from '../../domain/hsm-console.js'
import { userKey } from '../../domain/hsm-user.js'
import type { ClusterId } from '../../domain/ids.js'
import { LoginBudget } from '../../domain/rotation/login-budget.js'
import { type UserDifference, userDrift } from '../../domain/user-drift.js'
import { readAllUsers } from '../../use-cases/rotation/survey/read-users.js'
import { whereLoginsAreLeft } from '../../use-cases/where-logins-are-left.js'

interface DriftDocument {
  readonly differences: readonly UserDifference[]
  /** No listing shows a password. */
  readonly passwordsCompared: false
  readonly advice: readonly DriftAdvice[]
}

export default class UsersDrift extends RotationCommand {
  static override summary = 'Say what differs between the HSMs, as far as listings show it.'
  static override description =
    `Compares every HSM with the first one of the source, and failure counts with zero. Passwords are not compared:
no listing shows one, and users prove asks by a login. What can be done about a difference is said with it: the users repair
that brings a missing user over, or the order in which AWS says to repair a role, a lock, a second factor or a quorum key.
Through cloudhsm_mgmt_util a user is locked where its failure count has reached --lockout-limit; cloudhsm-cli says so itself,
of a cluster as one.

Nobody logs in, so that a scheduled job can do it without a password.

${exitCodes({
  0: 'nothing differs',
  2: 'a flag is wrong',
  3: 'an HSM cannot be reached, or is another one',
  6: 'something differs',
})}`
  static override usage = ['--source CLUSTER --destination CLUSTER...']
  static override examples = [
    '<%= config.bin %> <%= command.id %> payments',
    '<%= config.bin %> <%= command.id %> --source us-east-1/cluster-aaaaaaaaaaa --json',
  ]
  static override args = familyArg
  static override flags = flagsOf('CLUSTERS', 'AWS', 'file', 'lockout-limit', 'silence-timeout', 'lock')

  async run(): Promise<DriftDocument> {
    const { args, flags } = await this.parse(UsersDrift)
    const lockForm = this.lockForm(flags)
    const config = await listedHsms(flags, args.family, this.wiring, (text) => this.note(text))
    const { roster } = config
    const matrix = await readAllUsers(await this.console(flags, config, roster), roster, MAX_SESSIONS)
    const { clusters, utility, family } = config
    const lockoutLimit = flags['lockout-limit']
    const differences = userDrift(matrix, { roster, utility, lockoutLimit })
    const differ = new Set<string>(differences.map(({ user }) => user))
    const rows = [...matrix.values()].flat().map((user) => [userKey(user), user] as const)
    const differing = new Map(rows.filter(([key]) => differ.has(key)))
    const { refusedLogins } = await this.wiring.rotationPorts(this.lockChoice(lockForm, flags, utility))
    const budget = new LoginBudget(lockoutLimit, refusedLogins)
    const mayLogIn = await whereLoginsAreLeft([...differing.values()], matrix, roster, utility, budget)
    const facts = { differences, matrix, roster, clusters, family, utility, lockoutLimit, mayLogIn }
    const advice = driftAdvice(facts)
    if (differences.length > 0) process.exitCode = EXIT.differences
    for (const line of await this.owedThere(clusters.map(({ clusterId }) => clusterId))) this.note(line)
    if (!this.jsonEnabled()) {
      const { renderDrift } = await import('../../cli/views/users.js')
      this.log(renderDrift(differences, advice, config))
    }
    return { differences, passwordsCompared: false, advice }
  }

  /** What no listing shows, and the journals of this machine know. */
  private async owedThere(clusterIds: readonly ClusterId[]): Promise<readonly string[]> {
    const open = await (await this.wiring.journals()).openRotations(clusterIds).catch((error: unknown) => {
      if (error instanceof OperatorError) return []
      throw error
    })
    return open.flatMap(({ facts: { rotationId }, outcome, debts }) =>
      outcome === 'paused' || debts.length === 0
        ? []
        : [
            `${debts.map(({ hsmId }) => hsmId).join(', ')} may hold an older password: lockstep rotate resume --rotation ${rotationId}   gives what ${debts.length === 1 ? 'it is' : 'they are'} owed`,
          ],
    )
  }
}
