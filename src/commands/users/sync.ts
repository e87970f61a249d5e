import { Flags } from '@oclif/core'
import { errorOf } from '../../cli/advice/advise.js'
import { explainObstacle, verifyStep } from '../../cli/advice/users-commands.js'
import { formatCommand } from '../../cli/command-line.js'
import { renderNext } from '../../cli/error-report.js'
import { EXIT } from '../../cli/exit-codes.js'
import { FamilyCommand } from '../../cli/family-command.js'
import * as shared from '../../cli/flags.js'
import { stopOnInterrupt } from '../../cli/interrupts.js'
import { noteWorkDone } from '../../cli/terminal/output.js'
import { terminalHost } from '../../cli/terminal-host.js'
import { renderSyncOutcome, renderSyncPlan } from '../../cli/views/users.js'
import { userKey } from '../../common/hsm-user.js'
import { sharedAbortController } from '../../common/shared-abort.js'
import { openFamily } from '../../family/family.js'
import type { Host, HostEvent } from '../../family/host.js'
import { whereOf } from '../../hsm/target.js'

export default class UsersSync extends FamilyCommand {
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
  static override args = shared.familyArg
  static override flags = {
    ...shared.clusterFlags,
    ...shared.utilityFlag,
    user: Flags.string({ summary: 'User to replicate', helpValue: 'CU:NAME' }),
    ...shared.alternateFlag,
    ...shared.adminFlags,
    ...shared.storeFlags,
    from: Flags.string({
      summary: 'Where to replicate the user from',
      helpValue: 'HSM|CLUSTER|SERVER_ID',
    }),
    to: shared.listFlag({
      summary: 'Where to replicate it, instead of everywhere',
      helpValue: 'HSM|CLUSTER|SERVER_ID',
    }),
    ...shared.dryRunFlag,
    ...shared.yesFlag,
    ...shared.retryFlag,
    ...shared.lockoutFlag,
    ...shared.approvalFlags,
    ...shared.hsmFlags,
    ...shared.lockFlag,
  }

  async run() {
    const { args, flags } = await this.parse(UsersSync)
    const settings = await this.readSettings(args.family)
    const needed = { source: settings.source, user: settings.users, from: flags.from }
    this.requireFlags(needed, 'source', 'user', 'from')
    const options = { ...shared.runOptions(flags), from: needed.from, to: flags.to }
    const outcome = await openFamily(settings, this.#stoppableHost()).syncUser(options)

    const { plan, written } = outcome
    const context = { line: this.line, settings }
    const hasWork = plan.to.some(({ obstacle }) => obstacle === null)
    const blocked = outcome.obstacle && explainObstacle(outcome.obstacle, plan, context)
    const error = outcome.error === null ? blocked : (await this.explain(outcome.error)).report
    if (error !== null) process.exitCode = hasWork ? EXIT.issues : EXIT.refused

    if (written.size > 0) {
      noteWorkDone()
      this.log(renderSyncOutcome(outcome, error === null, flags.verbose).join('\n'))
      if (error === null) this.log(renderNext([verifyStep(plan.user, context)]).join('\n'))
    } else if (hasWork) {
      this.log(renderSyncPlan(plan, outcome.accounts, flags.verbose).join('\n'))
      const command = formatCommand(this.line, 'users sync', { 'dry-run': false })
      this.log(`Nothing changed. To replicate it:\n  ${command}`)
    }
    if (error !== null && !this.jsonEnabled()) this.logError(error)
    const unwritten = (isPossible: boolean) =>
      flags['dry-run'] && isPossible ? 'planned' : 'unchanged'
    const to = plan.to.map(({ target, exists, obstacle }) => ({
      ...whereOf(target),
      existed: exists,
      result: written.get(target.id) ?? unwritten(obstacle === null),
    }))
    return { user: userKey(plan.user), from: whereOf(plan.from), to, error }
  }

  /** Once the replication has begun, Ctrl-C lets the current command finish. */
  #stoppableHost(): Host {
    const { output } = this
    const stop = sharedAbortController()
    const exitNow = () => {
      this.logError(errorOf({ code: 'INTERRUPTED', reason: 'replicating' }, this.line))
      process.exit(EXIT.issues)
    }
    const emit = (event: HostEvent) => {
      if (event.type === 'begun') stopOnInterrupt(stop, output.note, exitNow)
    }
    return terminalHost(output, { emit, signal: stop.signal })
  }
}
