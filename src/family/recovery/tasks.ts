import type { FamilyCheck } from '../../check/verdict.js'
import { allSettled } from '../../common/all-settled.js'
import { LockstepError, stopAt } from '../../common/errors.js'
import type { RegionName } from '../../common/ids.js'
import type { Problem } from '../../common/problems/problem.js'
import { type Linking, linkCopies } from '../../dr/link-copies.js'
import { noteLost } from '../../dr/make-primary.js'
import {
  isRecovered,
  type RecoveryPlan,
  type RecoveryResult,
  type TaskName,
  type TaskResult,
} from '../../dr/result.js'
import { problemsOf } from '../../rotation/engine/run.js'
import type { Summary } from '../../rotation/history/summary.js'
import { secretsOf } from '../../rotation/record/alternate.js'
import type { SecretCopies, Store } from '../../store/store.js'
import { check } from '../actions/check.js'
import type { RepairOptions } from '../actions/repair.js'
import { continueOrCancel, resume, rollback } from '../actions/resume.js'
import { ask, type RotationResult } from '../actions/run.js'
import { asEitherAdmin, repair } from '../admins/repair-admins.js'
import { endAdminRotation, isRotatingAdmin } from '../admins/rotate-admin.js'
import { scheduleOf } from '../members.js'
import type { Context, RecoveryPorts } from '../services/services.js'
import { findRotation, requireSameNotes, type SeenStores } from './prepare.js'

// What a failover and a failback share: they ask once, and then run the ordinary actions.

/** What holds for one failover or failback. */
export type RecoveryOptions = RepairOptions

/** With these, a run has ended. The last check says what is left of them. */
const ISSUES: readonly Problem['code'][] = [
  'HSMS_SKIPPED',
  'CLUSTERS_BEHIND',
  'COPY_OUTDATED',
  'ROLLBACK_TOO_LATE',
]

/** Carries out a plan, and collects its result. */
export class Tasks {
  readonly context: Context
  readonly #tasks: TaskResult[] = []
  readonly #runs: Summary[] = []
  readonly #unlinked: Problem[] = []
  #check: FamilyCheck | null = null

  constructor(
    context: Context,
    private readonly plan: RecoveryPlan,
    private readonly options: RecoveryOptions,
    recovery: RecoveryPorts,
  ) {
    this.context = { ...context, recovery }
  }

  /**
   * Shows the plan, asks, and runs its tasks until one stops.
   * @param stores what the plan was made from
   * @throws {LockstepError} `CONFIRMATION_REQUIRED`, `DECLINED`
   */
  async run(
    stores: SeenStores,
    work: Readonly<Record<Exclude<TaskName, 'check'>, () => Promise<unknown>>>,
  ): Promise<RecoveryResult> {
    const { context, plan, options } = this
    if (options.dryRun) return this.#result('planned')
    context.host.emit?.({ type: 'recovery-plan', plan })
    if (options.discardPending && plan.rotation === null)
      context.notify({ code: 'DISCARDS_PENDING' })
    const onlyChecks = plan.tasks.every((name) => name === 'check')
    const answer =
      onlyChecks || (await ask(context, { about: 'recovery', plan }, options.confirmed))
    if (!answer)
      throw new LockstepError({ code: answer === null ? 'CONFIRMATION_REQUIRED' : 'DECLINED' })

    context.host.emit?.({ type: 'begun' })
    for (const name of plan.tasks) {
      const problems = await this.#time(name, async () => {
        if (name === 'check') return this.#checkLast()
        if (name === plan.tasks[0]) await requireSameNotes(context, options, stores)
        return work[name]()
      })
      if (problems.length > 0) return this.#result('stopped', problems)
    }
    return this.#result('completed')
  }

  async #time(name: TaskName, work: () => Promise<unknown>): Promise<readonly Problem[]> {
    const { host, services } = this.context
    if (host.signal?.aborted) return [{ code: 'INTERRUPTED' }]
    const [startedAt, unlinked] = [services.clock.now().getTime(), this.#unlinked.length]
    const problems = await work().then(() => [], problemsOf)
    const hasIssues =
      this.#unlinked.length > unlinked || (this.#check !== null && !isRecovered(this.#check))
    const completed = hasIssues ? 'completed-with-issues' : 'completed'
    const ms = services.clock.now().getTime() - startedAt
    const task = { name, outcome: problems.length > 0 ? 'stopped' : completed, ms } as const
    this.#tasks.push(task)
    host.emit?.({ type: 'task-ended', task })
    return problems
  }

  #result(outcome: RecoveryResult['outcome'], stops: readonly Problem[] = []): RecoveryResult {
    const problems = [...stops, ...this.#unlinked]
    return {
      outcome,
      plan: this.plan,
      tasks: this.#tasks,
      runs: this.#runs,
      problems,
      check: this.#check,
    }
  }

  async #checkLast(): Promise<void> {
    const seen = await check(this.context, {})
    // An interrupted check calls the HSMs unreachable that it hasn't waited for.
    if (this.context.host.signal?.aborted) stopAt([{ code: 'INTERRUPTED' }])
    this.#check = seen
  }

  /** Ends the rotation that is open by now, without what `skip` names. */
  async endRotation(skip: readonly string[]): Promise<void> {
    const open = await findRotation(this.context, this.options)
    if (open === null) return
    const options = { ...this.#runOptions(skip), rotationId: open.rotationId }
    const result = await continueOrCancel(open, (command) =>
      asEitherAdmin(this.context, options, (context) =>
        (command === 'rollback' ? rollback : resume)(context, options),
      ),
    )
    // Some damage shows only to a run. That record is left to the repair too.
    if (options.discardPending && result.summary.problems[0]?.code === 'RECORD_DAMAGED')
      return this.context.notify({ code: 'DISCARDS_PENDING' })
    this.#requireEnded(result)
  }

  /** Repairs the clusters that `skip` leaves. */
  async repair(skip: readonly string[]): Promise<Summary> {
    // Ending that rotation can take minutes, and the users need only the other admin.
    if (this.plan.action === 'failover' && (await isRotatingAdmin(this.context)))
      await this.#repairOnce(skip)
    const ofAdmin = await endAdminRotation(this.context, this.#runOptions(skip))
    if (ofAdmin !== null) this.#requireEnded(ofAdmin)
    return this.#repairOnce(skip)
  }

  async #repairOnce(skip: readonly string[]): Promise<Summary> {
    const result = await repair(this.context, this.#runOptions(skip))
    const summary = this.#requireEnded(result)
    for (const claim of result.preview?.plan.claims ?? [])
      this.context.notify({ code: 'CLAIM_TESTED', isKept: claim === 'accepted' })
    return summary
  }

  #runOptions(skip: readonly string[]): RecoveryOptions {
    const { action, lost, returning } = this.plan
    const {
      reason = returning.length > 0
        ? `${action} of ${returning.join(', ')}`
        : `${action} without ${lost.join(', ')}`,
    } = this.options
    return { ...this.options, confirmed: true, skip, reason }
  }

  #requireEnded({ summary }: RotationResult): Summary {
    this.#runs.push(summary)
    const hasEnded = summary.outcome === 'completed' || summary.outcome === 'rolled-back'
    stopAt(summary.problems.filter(({ code }) => !hasEnded || !ISSUES.includes(code)))
    return summary
  }

  /** Makes a secret's other copies replicas. What is left is an issue, and only an interrupt stops. */
  async link(secret: SecretCopies, linking: Pick<Linking, 'primary' | 'without'>): Promise<void> {
    const problems = await this.tryToLink(secret, linking)
    this.#unlinked.push(...problems)
    if (problems.length > 0 && this.context.host.signal?.aborted) stopAt([{ code: 'INTERRUPTED' }])
  }

  /** The same, for a caller that links again later. */
  tryToLink(secret: SecretCopies, linking: Pick<Linking, 'primary' | 'without'>) {
    const { host, services } = this.context
    return linkCopies(secret, {
      ...linking,
      isUrgent: this.plan.action === 'failover',
      clock: services.clock,
      signal: host.signal,
      onWait: (regions, failed) =>
        host.emit?.({ type: 'linking', name: secret.name, regions, failed }),
    })
  }

  /** Writes the notes of a store that has no Regions, if the family has such a one. */
  async writeNotes(document: Store | null, lost: readonly RegionName[]): Promise<void> {
    const { settings, services } = this.context
    if (document === null) return
    const secrets = secretsOf(scheduleOf(settings))
    await allSettled(secrets.map((user) => noteLost(document, user, lost, services)))
  }
}
