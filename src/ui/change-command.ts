import type { Interfaces } from '@oclif/core'
import { EXIT, hasCode, LockstepError } from '../common/errors.js'
import type { OpenFamily } from '../family/family.js'
import type { ChangeRequest, ChangeResult, PlanSummary } from '../rotation/change.js'
import { runChange } from '../rotation/run-change.js'
import { BaseCommand } from './base-command.js'
import type { changeFlags } from './flags.js'
import { Outbox } from './outbox.js'
import { hasTerminal } from './prompts.js'
import { questionOf, renderPlan } from './views/plan.js'
import {
  failureNotice,
  hintsOnIssues,
  noticeOf,
  renderPausedChange,
  verdictOnChange,
} from './views/results.js'
import { renderStatus } from './views/status.js'

type ChangeFlags = Interfaces.InferredFlags<typeof changeFlags>

/** What `--json` prints after a change, or after `--dry-run`. */
export type ChangeOutput = ChangeResult | { readonly plan: PlanSummary }

/** The exit code of each outcome that isn't thrown. */
export const EXIT_CODES = {
  done: EXIT.done,
  'not-due': EXIT.done,
  unscheduled: EXIT.done,
  declined: EXIT.done,
  partial: EXIT.doneWithIssues,
  blocked: EXIT.doneWithIssues,
  paused: EXIT.paused,
}

/** A command that changes passwords: it shows the plan, asks, shows progress, and ends with the status. */
export abstract class ChangeCommand extends BaseCommand {
  #dryRunPlan: PlanSummary | null = null
  protected readonly outbox = new Outbox(this.operator, this.id?.replace(':', ' ') ?? '')

  /** Carries out a whole change. `own` is what the command adds to the shared flags. */
  protected async change(
    name: string | undefined,
    flags: ChangeFlags,
    own: Omit<ChangeRequest, 'confirm'>,
  ): Promise<ChangeOutput> {
    const { family, request } = await this.prepareChange(name, flags)
    const result = await runChange(family, { ...request, ...own })
    const output = await this.finishChange(result)
    const { secret, hooks, users, alternate } = family.settings
    const hasEnded = result.outcome === 'done' || result.outcome === 'partial'
    if (hasEnded && secret === undefined && hooks['after-change'] === undefined) {
      const user = users.length > 1 && !alternate ? ['--user', users[0].name] : []
      // Within seconds of a change, a read without the generation may still find the old password.
      const flags = [...user, `--generation ${result.status.wanted?.id}`, '--to file:app-password']
      const command = family.commandLine('password get', ...flags)
      this.log(`To deliver the password to an application:\n  ${command}`)
    }
    return output
  }

  /** Opens the family, and turns the shared flags into a request. */
  protected async prepareChange(
    name: string | undefined,
    flags: ChangeFlags,
  ): Promise<{ family: OpenFamily; request: Omit<ChangeRequest, 'action'> }> {
    const family = await this.openFamily(name, { adminPasswords: flags['admin-password'] })
    this.outbox.open(family, flags)
    const request = {
      skip: flags.skip,
      retry: flags.retry,
      takeOver: flags['take-over'],
      asksPerson: !flags.yes && hasTerminal(),
      confirm: (plan: PlanSummary) => this.#confirm(plan, family, flags),
    }
    return { family, request }
  }

  /**
   * Shows the last screen, and sets the exit code.
   * @throws {LockstepError} `INTERRUPTED` after a "no"
   */
  protected async finishChange(result: ChangeResult): Promise<ChangeOutput> {
    await this.operator.endProgress()
    if (this.#dryRunPlan !== null) return { plan: this.#dryRunPlan }
    const { outcome, error, status } = result
    if (outcome === 'declined')
      throw new LockstepError('INTERRUPTED', 'canceled; nothing has changed')
    process.exitCode = EXIT_CODES[outcome]
    this.operator.note('')
    if (error !== null) this.operator.note(renderPausedChange(result, error), '')
    this.log(
      renderStatus(status, { verbose: this.operator.verbose, verdict: verdictOnChange(result) }),
    )
    if (result.issues.length > 0) this.log(['', ...hintsOnIssues(result)].join('\n'))
    this.outbox.send(noticeOf(result))
    return result
  }

  protected override async catch(error: Error): Promise<void> {
    await super.catch(error)
    const isCanceled = hasCode(error, 'INTERRUPTED') && !this.operator.progress.hasBegun
    if (!isCanceled) this.outbox.send(failureNotice(error))
  }

  /** The result is printed by now, so a slow receiver delays only the exit. */
  protected override async finally(): Promise<void> {
    await this.outbox.flush()
    await super.finally()
  }

  async #confirm(plan: PlanSummary, family: OpenFamily, flags: ChangeFlags): Promise<boolean> {
    const screen = renderPlan(plan, family.settings, flags.verbose)
    if (flags['dry-run']) {
      this.#dryRunPlan = plan
      this.log(screen)
      return false
    }
    this.operator.note(screen, '')
    if (plan.obstacle !== null) return false
    this.operator.progress.expect(plan)
    return flags.yes || this.operator.askYesNo(questionOf(plan))
  }
}
