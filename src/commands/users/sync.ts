import { explainObstacles, verifyCommand } from '../../cli/advice/users.js'
import { BaseCommand } from '../../cli/base-command.js'
import { renderError } from '../../cli/error-report.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { exitCodes } from '../../cli/help/exit-codes.js'
import { listedHsms } from '../../cli/inputs/listed-hsms.js'
import { openSyncPorts } from '../../cli/inputs/sync-ports.js'
import { flagsOf } from '../../cli/options/flags.js'
import { requireFlag } from '../../cli/options/required.js'
import { renderSyncOutcome, renderSyncPlan } from '../../cli/views/users.js'
import { EXIT } from '../../common/errors.js'
import { parseUserRef, userKey } from '../../common/hsm-user.js'
import { noteWorkDone } from '../../host/terminal/output.js'
import { whereOf } from '../../hsm/target.js'
import { syncUser } from '../../users/sync.js'
import { chooseTargets } from '../../users/sync-plan.js'

export default class UsersSync extends BaseCommand {
  static override summary = 'Replicate one user, with whatever password it has, to other HSMs.'
  static override description =
    `Runs user replicate, which only creates missing users, or CMU's syncUser, which also overwrites. It doesn't verify the
password or update the store. If it stops, run it again.

${exitCodes({ 0: 'done', 2: 'usage', 3: 'nothing changed', 4: 'a rotation is open', 5: 'a cluster is in use', 6: 'only partly done' })}`
  static override usage = ['--source CLUSTER --destination CLUSTER... --user CU:NAME --from HSM|CLUSTER --admin NAME']
  static override examples = ['<%= config.bin %> <%= command.id %> payments --user CU:app --from cluster-aaaaaaaaaaa']
  static override args = familyArg
  static override flags = flagsOf('users sync')

  async run() {
    const { flags } = await this.parse(UsersSync)
    const user = parseUserRef(requireFlag(flags.user, '--user', '--user CU:app_crypto'))
    const from = requireFlag(flags.from, '--from', '--from cluster-aaaaaaaaaaa')
    const listed = await listedHsms(flags, (text) => this.note(text))
    const { origins, destinations } = chooseTargets({ from, to: flags.to }, listed)
    const users = [this.family?.['user'] ?? userKey(user)].flat().map((text) => userKey(parseUserRef(`${text}`)))
    const scope = { ...listed, targets: [...origins, ...destinations], users }
    const ports = await openSyncPorts(flags, scope, this.output)

    const outcome = await syncUser({ user, origins, destinations }, flags['dry-run'], ports)
    const { plan, written } = outcome
    const context = { line: this.line, family: this.family, utility: listed.client.utility }
    const hasWork = plan.to.some(({ obstacle }) => obstacle === null)
    const obstacles = explainObstacles(plan, flags.to !== undefined, context)
    const error = outcome.error === null ? obstacles : (await this.output.describe(outcome.error)).report
    if (error !== null) process.exitCode = hasWork ? EXIT.differences : EXIT.refused

    if (written.size > 0) {
      noteWorkDone()
      this.log(renderSyncOutcome(outcome))
      this.log(`The password wasn't verified. If you know it, log in with it:\n  ${verifyCommand(context, user)}`)
    } else if (hasWork) this.log(renderSyncPlan(plan))
    if (error !== null && !this.jsonEnabled()) this.note(renderError(error))
    const to = plan.to.map(({ target, obstacle }) => ({
      ...whereOf(target),
      result: written.get(target.id) ?? (flags['dry-run'] && obstacle === null ? 'planned' : 'unchanged'),
    }))
    return { user: userKey(plan.user), from: whereOf(plan.from), to, error }
  }
}
