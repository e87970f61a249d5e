import { formatCommand } from '../../cli/advice/command-line.js'
import { explainObstacles, familyUsers, verifyStep } from '../../cli/advice/users-commands.js'
import { BaseCommand } from '../../cli/base-command.js'
import { renderNext } from '../../cli/error-report.js'
import { familyArg } from '../../cli/families/family-arg.js'
import { listedHsms } from '../../cli/inputs/listed-hsms.js'
import { findAccounts, openSyncPorts } from '../../cli/inputs/sync-ports.js'
import { flagsOf, requireFlags } from '../../cli/options/flags.js'
import { renderSyncOutcome, renderSyncPlan } from '../../cli/views/users.js'
import { EXIT } from '../../common/errors.js'
import { parseUserRef, userKey } from '../../common/hsm-user.js'
import { noteWorkDone } from '../../host/terminal/output.js'
import { whereOf } from '../../hsm/target.js'
import { syncUser } from '../../users/sync.js'
import { chooseTargets } from '../../users/sync-plan.js'

export default class UsersSync extends BaseCommand {
  static override summary = 'Replicate one user, with its password, to other HSMs.'
  static override description =
    `Runs user replicate (creates missing users) or CMU's syncUser (also overwrites).
It doesn't verify the password or update the store.`
  static exitCodes = {
    0: 'done',
    3: 'nothing changed',
    4: 'rotation open',
    5: 'in use',
    6: 'partly done',
  }
  static override examples = [
    'lockstep users sync payments --user CU:app --from cluster-aaaaaaaaaaa',
  ]
  static override args = familyArg
  static override flags = flagsOf('users sync')

  async run() {
    const { flags } = await this.parse(UsersSync)
    requireFlags(flags, 'source', 'user', 'from')
    const user = parseUserRef(flags.user)
    const listed = await listedHsms(flags, this.output.note)
    const { origins, destinations, servers = [] } = chooseTargets(flags, listed)
    const users = (this.family?.['user'] === undefined ? [user] : familyUsers(this.family)).map(
      userKey,
    )
    const scope = { ...listed, targets: [...origins, ...destinations], users }
    const ports = await openSyncPorts(flags, scope, this.output)

    const outcome = await syncUser(
      { user, origins, destinations, servers },
      flags['dry-run'],
      ports,
    )
    const { plan, written } = outcome
    const context = { line: this.line, family: this.family, utility: listed.client.utility }
    const hasWork = plan.to.some(({ obstacle }) => obstacle === null)
    const obstacles = explainObstacles(plan, flags.to !== undefined, context)
    const error =
      outcome.error === null ? obstacles : (await this.output.describe(outcome.error)).report
    if (error !== null) process.exitCode = hasWork ? EXIT.issues : EXIT.refused

    if (written.size > 0) {
      noteWorkDone()
      const verify = verifyStep(
        "The password wasn't verified. If you know it, log in with it",
        user,
        context,
      )
      const next = renderNext(error === null ? [verify] : [])
      this.log(
        [...renderSyncOutcome(outcome, error === null, this.output.verbose), ...next].join('\n'),
      )
    } else if (hasWork) {
      this.log(
        renderSyncPlan(plan, await findAccounts(flags, listed.clusters), this.output.verbose).join(
          '\n',
        ),
      )
      this.log(
        `Nothing changed. To replicate it:\n  ${formatCommand(this.line, 'users sync', { 'dry-run': false })}`,
      )
    }
    if (error !== null && !this.jsonEnabled()) this.output.logError(error)
    const to = plan.to.map(({ target, obstacle }) => ({
      ...whereOf(target),
      result:
        written.get(target.id) ?? (flags['dry-run'] && obstacle === null ? 'planned' : 'unchanged'),
    }))
    return { user: userKey(plan.user), from: whereOf(plan.from), to, error }
  }
}
