import type { Interfaces } from '@oclif/core'
import type { Step } from '../advice/step.js'
import { stepLines } from '../advice/step.js'
import { EXIT, hasCode, LockstepError, tryOrNull, withoutErrors } from '../common/errors.js'
import type { RegionName } from '../common/ids.js'
import { rerunStep } from '../common/operator.js'
import { formatList } from '../common/text.js'
import { keySyncOf } from '../dr/failback.js'
import type { FailoverRequest } from '../dr/family-failover.js'
import type { RecordedResult } from '../dr/record.js'
import type { Recovery } from '../dr/recovery.js'
import type { StartPlan } from '../dr/start-plan.js'
import type { Families, FamilyOutcome } from '../family/families.js'
import type { AdminPasswordFlag } from '../family/password-source.js'
import type { FamilySettings } from '../family/settings.js'
import type { SettingsFile } from '../family/yaml/settings-file.js'
import {
  type ChangeRequest,
  type ChangeResult,
  hasRun,
  type PlanSummary,
} from '../rotation/change.js'
import type { ChangeKind } from '../rotation/change-kind.js'
import type { JointRequest } from '../rotation/joint-change.js'
import type { FamilyResult } from '../rotation/rotate-all.js'
import { runChange } from '../rotation/run-change.js'
import { BaseCommand } from './base-command.js'
import { exitCodeOf, renderErrorMessage } from './errors.js'
import type { changeFlags } from './flags.js'
import { paragraphs } from './lines.js'
import { Outbox } from './outbox.js'
import { hasTerminal } from './prompts.js'
import type { RecordedFlags, Recorder } from './recorder.js'
import { type RecoveryView, renderRecoveries } from './views/failover.js'
import { renderPlan, renderPlans, renderStartPlan } from './views/plan.js'
import { jointQuestion, planQuestion, startHeadline } from './views/plan-wording.js'
import {
  failureNotice,
  familyStepOf,
  noticeOf,
  renderChange,
  renderPause,
  renderResults,
} from './views/results.js'
import { type FamilyStep, lastStep } from './views/step.js'

/** The shared flags of a change, and those that only some commands have. */
export interface ChangeFlags extends Omit<Interfaces.InferredFlags<typeof changeFlags>, 'skip'> {
  readonly all?: boolean
  readonly lost?: readonly RegionName[]
  readonly reason?: string | undefined
  readonly out?: string | undefined
  readonly 'pause-before'?: RegionName | undefined
}

/** What `--json` prints after a change, or after `--dry-run`. */
export type ChangeOutput = ChangeResult | Pick<ChangeResult, 'outcome' | 'plan'>

/** What `--all --json` prints after a rotation or a resume. */
export interface AllOutput {
  readonly families: readonly FamilyResult[]
}

/** The exit code of each outcome except `failed`, whose exit code depends on the error. */
const EXIT_CODES = {
  done: EXIT.done,
  'not-due': EXIT.done,
  unscheduled: EXIT.done,
  'up-to-date': EXIT.done,
  planned: EXIT.done,
  declined: EXIT.nothingChanged,
  partial: EXIT.doneWithIssues,
  blocked: EXIT.doneWithIssues,
  paused: EXIT.paused,
}

const WORST_FIRST = [
  EXIT.paused,
  EXIT.usage,
  EXIT.nothingChanged,
  EXIT.doneWithIssues,
  EXIT.inUse,
  EXIT.done,
]

/** How a command ended for one family. */
interface Ending {
  readonly outcome: keyof typeof EXIT_CODES | 'failed'
  readonly error: LockstepError | null
  /** Whether the command may have changed the family. By default, its outcome says that. */
  readonly changed?: boolean
}

/**
 * The base class of commands that change passwords or copy keys. Such a command shows its plan, asks for
 * confirmation, shows progress, and ends with the family's status.
 */
export abstract class ChangeCommand extends BaseCommand {
  protected readonly outbox = new Outbox(this.operator, this.commandName)
  #recorder: Recorder | null = null
  #isDryRun = false

  /**
   * Records this run for auditors, also if it fails. Call it first. `change` and `finishAll` then write
   * the record to `--out`. Any other command calls the recorder's `finish` itself.
   * @param name what the record calls the command
   */
  protected async startRecording(name: string, flags: RecordedFlags): Promise<Recorder> {
    // Loaded here, because most changes keep no record and should start without it.
    const { Recorder } = await import('./recorder.js')
    this.#recorder = await Recorder.open(this.operator, { name, flags, skip: this.skip })
    return this.#recorder
  }

  /**
   * Runs a change for one family, from its plan to the final screen.
   * @param own the command's own part of the request, which is added to what the shared flags say
   */
  protected async change(
    name: string | undefined,
    flags: ChangeFlags,
    kind: ChangeKind,
    own: Pick<ChangeRequest, 'asksForCurrent'> = {},
  ): Promise<ChangeOutput> {
    const { families, request } = await this.prepareChange(name, flags)
    const result = await families.single((family, skip) =>
      runChange(family, kind, { ...request, skip, ...own }),
    )
    const output = await this.finishChange(result, families)
    await this.#recorder?.finish([recordedResultOf({ family: result.status.family, ...result })])
    return output
  }

  /** Opens every family with `--all`, and otherwise the named family, or the only one. */
  protected async openChosen(
    name: string | undefined,
    flags: Pick<ChangeFlags, 'all' | 'lost' | 'reason' | 'out'> &
      Partial<Pick<ChangeFlags, 'admin-password'>>,
  ): Promise<Families> {
    const { all, lost, reason, out, 'admin-password': given = [] } = flags
    if (all && name) throw new LockstepError('USAGE', "--all can't be used with a family's name")
    const file = await this.readSettings()
    if (this.#recorder && !all && !name && file.names.length > 1)
      throw new LockstepError(
        'USAGE',
        'the settings have several families',
        `Name one of these: ${file.names.join(', ')}.`,
      ).withRemedy(rerunStep(this.operator, 'Or take them all', { all: true }))
    const recorded = this.#recorder ? { all, reason, out } : undefined
    const families = await this.openFamilies(
      all ? file.names : [file.family(name).name],
      (own) => ({ recorded, adminPasswords: all ? ownAdminPasswords(file, own, given) : given }),
      lost,
    )
    this.#recorder?.follow(families)
    return families
  }

  /** Opens the families to change, and turns the shared flags into a request. */
  protected async prepareChange(
    name: string | undefined,
    flags: ChangeFlags,
  ): Promise<{ families: Families; request: Pick<FailoverRequest, keyof JointRequest> }> {
    const families = await this.openChosen(name, flags)
    const file = await this.readSettings()
    this.#isDryRun = flags['dry-run']
    if (!flags['dry-run'])
      await families.readEach(async (family, skip) => this.outbox.addFamily(family, skip.regions))
    const request = {
      dryRun: flags['dry-run'],
      reason: flags.reason,
      pauseBefore: flags['pause-before'],
      retry: flags.retry,
      takeOver: flags['take-over'],
      asksPerson: !flags.yes && hasTerminal(),
      confirm: async (plan: PlanSummary) => {
        const isConfirmed = await this.#confirm(plan, file.family(plan.family), flags)
        this.operator.emit('plan', plan, isConfirmed)
        return isConfirmed
      },
      confirmAll: (plans: readonly PlanSummary[], starts: readonly StartPlan[] = []) =>
        this.#confirmAll(plans, starts, file, flags),
    }
    return { families, request }
  }

  /**
   * Shows the final screen, sends the notification, and sets the exit code. After a dry run, it
   * only returns the plan.
   * @param families left out for admins, whose passwords no application needs
   */
  protected async finishChange(result: ChangeResult, families?: Families): Promise<ChangeOutput> {
    await this.operator.endProgress()
    if (result.outcome === 'planned') return { outcome: result.outcome, plan: result.plan }
    if (result.outcome === 'declined') {
      this.cancel()
      return result
    }
    this.exitWithWorst([result])
    this.operator.note('')
    const { error, next } = result
    const delivery = families ? this.deliveryStep(families, result) : null
    if (error !== null)
      this.operator.note(
        ...paragraphs([renderPause(result, error), stepLines(delivery), stepLines(next)]),
      )
    else {
      // Until applications have the password, nothing else matters.
      const step = delivery ?? next ?? this.failbackStep(families)
      this.print(...paragraphs([renderChange(result, this.operator.verbose), stepLines(step)]))
    }
    this.outbox.send(noticeOf(result))
    return result
  }

  /** Shows the table with which `--all` ends a rotation or a resume, and sets the exit code. */
  protected async finishAll(results: readonly FamilyResult[], families: Families): Promise<void> {
    await this.operator.endProgress()
    if (this.operator.progress.hasBegun) this.operator.note('')
    const deliveries = results.map((one) =>
      'working' in one ? stepLines(this.deliveryStep(families, one)) : [],
    )
    this.exitWithWorst(results)
    const step = lastStep(byOutcome(results).map(familyStepOf))
    const last = step.length > 0 || process.exitCode ? step : stepLines(this.failbackStep(families))
    this.print(...paragraphs([renderResults(results), ...deliveries, last]))
    await this.#recorder?.finish(results.map(recordedResultOf))
  }

  /**
   * Ends a failover or failback: shows the families' results, sends each one's notification, and
   * sets the exit code.
   * @param view renders the parts of the final screen, and of each family's notification
   */
  protected async finishRecoveries<Result extends Recovery>(
    ends: readonly FamilyOutcome<Result>[],
    families: Families,
    view: RecoveryView<Result>,
  ): Promise<void> {
    await this.operator.endProgress()
    const endings = ends.map(({ family, result }): FamilyStep & Ending => {
      if (result instanceof LockstepError) {
        this.operator.note(...renderErrorMessage(result, ends.length > 1 ? `${family}: ` : ''))
        this.outbox.send(failureNotice(result), family)
        return { family, outcome: 'failed', error: result, next: result.remedy }
      }
      const { outcome, error, next } = result
      // Among others that work, a declined family is the one that still needs a step.
      if (outcome === 'declined' && ends.length > 1) return result
      if (outcome === 'declined' || outcome === 'planned') return { ...result, next: null }
      const lines = [...renderRecoveries([{ family, result }], view), ...stepLines(next)]
      this.outbox.send({ outcome, code: error?.code ?? null, lines }, family)
      return result
    })
    this.exitWithWorst(endings)
    const results = withoutErrors(ends.map(({ result }) => result))
    const isCanceled = endings.some(({ outcome }) => outcome === 'declined')
    if (isCanceled && !results.some(({ changed }) => changed))
      this.operator.note('Canceled. Nothing has changed.')

    const screen = renderRecoveries(ends, view)
    const step = lastStep(byOutcome(keysLast(endings)))
    if (screen.length === 0) return this.operator.note(...step)
    const deliveries = results.map(({ change }) =>
      change ? stepLines(this.deliveryStep(families, change)) : [],
    )
    this.operator.note('')
    this.print(...paragraphs([screen, ...deliveries, step]))
  }

  /**
   * Sets the exit code for the worst outcome among the families. It never says that nothing has
   * changed if one of them has.
   */
  protected exitWithWorst(endings: readonly Ending[]): void {
    const codes = endings.map(exitCodeFor)
    const worst = WORST_FIRST.find((code) => codes.includes(code)) ?? EXIT.bug
    const hasChanged = endings.some((ending) => ending.changed ?? hasRun(ending))
    process.exitCode = worst === EXIT.nothingChanged && hasChanged ? EXIT.doneWithIssues : worst
  }

  /** Returns the step that completes the drill in `--out`, or null if that has no open failback. */
  protected failbackStep(families: Families | undefined): Step | null {
    const [family] = families?.opened ?? []
    const to = this.#recorder?.regionsToFailBack ?? []
    if (family === undefined || to.length === 0) return null
    return {
      instruction: `The record says that you had lost ${formatList(to)}. Once it's back, complete the failback:`,
      command: family.command('dr failback', { to }),
    }
  }

  protected override async catch(error: Error): Promise<void> {
    await super.catch(error)
    const isCanceled = hasCode(error, 'INTERRUPTED') && !this.operator.progress.hasBegun
    if (!isCanceled) this.outbox.send(failureNotice(error))
    if (error instanceof LockstepError) await this.#recorder?.fail(error)
  }

  /**
   * Labels a dry run, and waits for the notifications. The result is already printed, so a slow
   * receiver delays only the exit.
   */
  protected override async finally(): Promise<void> {
    if (this.#isDryRun && !process.exitCode)
      this.operator.note('This was a dry run. No password has changed.')
    await this.outbox.flush()
    await super.finally()
  }

  async #confirm(
    plan: PlanSummary,
    settings: FamilySettings,
    flags: ChangeFlags,
  ): Promise<boolean> {
    const screen = renderPlan(plan, settings, flags.verbose)
    if (flags['dry-run']) {
      this.print(...screen, ...(flags.all ? [''] : []))
      return false
    }
    this.operator.note(...screen, '')
    if (plan.blocker !== null) return false
    if (!flags.all) this.operator.progress.setPlan(plan)
    return flags.yes || this.operator.askYesNo(planQuestion(plan))
  }

  async #confirmAll(
    plans: readonly PlanSummary[],
    starts: readonly StartPlan[],
    file: SettingsFile,
    flags: ChangeFlags,
  ): Promise<boolean> {
    const screen = paragraphs([
      ...renderPlans(plans, (family) => file.family(family), flags.verbose),
      ...starts.map((start) => renderStartPlan(start, file.family(start.family))),
    ])
    const possible = plans.filter(({ blocker }) => blocker === null)
    if (flags['dry-run']) this.print(...screen)
    else this.operator.note('', ...screen, '')
    const isConfirmed =
      !flags['dry-run'] &&
      possible.length + starts.length > 0 &&
      (flags.yes || (await this.operator.askYesNo(jointQuestion(possible, starts))))
    for (const plan of plans)
      this.operator.emit('plan', plan, isConfirmed && possible.includes(plan))
    for (const start of starts)
      this.#recorder?.addPlan(start.family, startHeadline(start), isConfirmed)
    return isConfirmed
  }

  /**
   * Returns the `password get` step if the family has neither a secret nor an `after-change`
   * hook. In that case, the operator has to give the password to the applications.
   */
  protected deliveryStep(families: Families, { outcome, status }: ChangeResult): Step | null {
    const family = families.opened.find(({ settings }) => settings.name === status.family)
    if (family === undefined || outcome === 'declined' || outcome === 'planned') return null
    const { secret, hooks, users, alternate } = family.settings
    // A Region that is still `changing` counts too if the new password is already the one that its
    // applications must use.
    const changed = status.regions
      .filter(
        ({ state, published }) =>
          state === 'current' ||
          (state === 'changing' && published !== 'other' && published?.id === status.desired?.id),
      )
      .map(({ region }) => region)
    if (secret !== undefined || hooks['after-change'] !== undefined || changed.length === 0)
      return null
    const flags = {
      region: changed[0] !== status.regions[0]?.region && changed[0],
      user: users.length > 1 && !alternate && users[0].name,
      // For a few seconds after a change, a read without this may still return the old password.
      generation: status.desired?.id,
      to: `file:${status.family}-password`,
    }
    return {
      instruction: `Applications of ${status.family} in ${formatList(changed)} must use this password, or they lock their user. If they don't have it yet, write it to a file:`,
      command: family.command('password get', flags),
    }
  }
}

/** Sorts families so that the one with the worst outcome comes last. */
export function byOutcome<End extends Ending>(endings: readonly End[]): End[] {
  return WORST_FIRST.toReversed().flatMap((code) =>
    endings.filter((end) => exitCodeFor(end) === code),
  )
}

/** Missing keys keep traffic from moving, so of two families that fared alike, their step is shown. */
function keysLast<End extends FamilyStep>(endings: readonly End[]): End[] {
  const withKeys = endings.filter(({ next }) => keySyncOf(next))
  return [...endings.filter((ending) => !withKeys.includes(ending)), ...withKeys]
}

/** Returns what a record says about a change that isn't a failover or a failback. */
function recordedResultOf(end: FamilyResult): FamilyOutcome<RecordedResult> {
  const { family } = end
  if (end.outcome === 'failed') return { family, result: end.error }
  if (!('working' in end))
    return {
      family,
      result: { outcome: end.outcome === 'blocked' ? 'partial' : 'done', error: null },
    }
  return { family, result: { ...end, change: end, changed: hasRun(end) } }
}

function exitCodeFor({ outcome, error }: Ending): number {
  return outcome === 'failed' ? exitCodeOf(error) : EXIT_CODES[outcome]
}

/**
 * Returns the `--admin-password` values for one family of an `--all` run, leaving out those for
 * other families' clusters. A value for a cluster that no family has is kept, so that it's refused
 * later instead of being ignored.
 */
function ownAdminPasswords(
  file: SettingsFile,
  name: string,
  given: readonly AdminPasswordFlag[],
): AdminPasswordFlag[] {
  function has(family: string, { clusterId }: AdminPasswordFlag): boolean {
    const members = tryOrNull(() => file.family(family).members) ?? []
    return members.some((member) => member.clusterId === clusterId)
  }
  return given.filter((flag) => has(name, flag) || !file.names.some((other) => has(other, flag)))
}
