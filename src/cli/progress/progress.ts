import type { UserKey } from '../../common/hsm-user.js'
import { counted } from '../../common/text.js'
import { type Where, whereOf } from '../../hsm/target.js'
import { hsmUserOf, type RotationState } from '../../rotation/history/state.js'
import type { Entry, RotationEvent, RotationStep } from '../../rotation/journal/events.js'
import { changingUsers } from '../../rotation/record/alternate.js'
import { headlineOf } from '../advice/advise.js'
import { noticeOf } from './notices.js'

/** The result of a target or of a step, or a notice. */
type ProgressLine = { readonly step: RotationStep; readonly text: string } & (
  | { readonly kind: 'target' | 'notice' }
  | { readonly kind: 'step'; readonly succeeded: boolean }
)

/** Turns the journal entries of a run into the lines that the terminal and the log show. */
export class Progress {
  /** Null between steps. */
  current: StepProgress | null = null
  state: RotationState | null = null
  #count: string | null = null
  #lastProblem: string | null = null

  onEvent({ at, event }: Entry, state: RotationState): readonly ProgressLine[] {
    // `status --watch` joins in the middle of a step.
    if (this.state === null && event.type !== 'stopped') this.current = new StepProgress(state.step)
    this.state = state
    this.#count = null
    switch (event.type) {
      case 'run':
        this.current = new StepProgress('preflight')
        return []
      case 'step':
        return event.step === this.current?.step
          ? []
          : this.#endStep(state, true, new StepProgress(event.step))
      case 'plan':
        return this.current?.step === 'preflight' ? this.#endStep(state, true) : []
      case 'hook':
        if (event.hook === 'before-change') break
        // The hook ran after the passwords were promoted, so its line comes after that step's.
        return [
          ...this.#endStep(state, true),
          { kind: 'notice', step: 'finalize', text: noticeOf(at, event) ?? '' },
        ]
      case 'stopped': {
        const [problem] = event.problems
        return this.#endStep(
          state,
          !problem || problem.code === 'PAUSE_REQUESTED' || state.finished !== null,
        )
      }
    }
    const lines: ProgressLine[] = []
    const step = this.current?.step ?? state.step
    const target = this.current?.onEvent(event, state) ?? null
    const notice = event.type === 'problem' ? headlineOf(event.problem) : noticeOf(at, event)
    if (target !== null) lines.push({ kind: 'target', step, text: target })
    // Every target reports a rejected admin password, although only one tried it.
    const isRepeated = event.type === 'problem' && notice === this.#lastProblem
    if (event.type === 'problem') this.#lastProblem = notice
    if (notice !== null && !isRepeated) lines.push({ kind: 'notice', step, text: notice })
    return lines
  }

  /**
   * For example "3 of 11 HSMs have the new password". Computed on demand, because it looks at every
   * user.
   */
  get count(): string {
    this.#count ??= this.state === null ? '' : countOf(this.state)
    return this.#count
  }

  #endStep(
    state: RotationState,
    reachedEnd: boolean,
    next: StepProgress | null = null,
  ): readonly ProgressLine[] {
    const ended = this.current
    this.current = next
    if (ended === null) return []
    const { step } = ended
    const succeeded =
      step === 'preflight'
        ? reachedEnd && !ended.hasProblems
        : reachedEnd || ended.isComplete(state)
    const text = ended.result(state, succeeded)
    const targets = (succeeded ? [] : ended.unverified()).map(
      (text): ProgressLine => ({ kind: 'target', step, text }),
    )
    return text === null ? targets : [...targets, { kind: 'step', step, succeeded, text }]
  }
}

const countOf = (state: RotationState): string => {
  const isRollback = state.step === 'rollback'
  const wanted = isRollback ? ['old', 'unchanged'] : ['new']
  const hsms = state.clusters.flatMap(({ clusterId, hsmIds }) =>
    hsmIds.map((hsmId) =>
      changingUsers(state.record).every((user) =>
        wanted.includes(hsmUserOf(state, user, clusterId, hsmId).state),
      ),
    ),
  )
  const password = isRollback ? 'old' : state.record.repeat ? "store's" : 'new'
  return `${hsms.filter(Boolean).length} of ${counted(hsms.length, 'HSM')} have the ${password} password`
}

interface TargetProgress {
  readonly where: Where
  /** Its Region, and its cluster or HSM. */
  readonly name: string
  readonly verified: Set<UserKey>
  /** A write succeeded. */
  changed: boolean
  /** Users whose last write has no clear answer. */
  readonly unclear: Set<UserKey>
  isDone: boolean
}

/** What has happened in one step of one run. */
class StepProgress {
  readonly #targets = new Map<string, TargetProgress>()
  #adminLoggedIn = false
  hasProblems = false

  constructor(readonly step: RotationStep) {}

  /** @returns a target's line, once all of its users are verified */
  onEvent(event: RotationEvent, state: RotationState): string | null {
    if (event.type === 'problem') this.hasProblems = true
    if (event.type === 'login' && event.password === 'admin') {
      this.#adminLoggedIn ||= event.result === 'accepted'
      return null
    }
    if (this.step === 'preflight' || this.step === 'keys') return null
    if (event.type !== 'write' && event.type !== 'answer' && event.type !== 'login') return null

    const users = changingUsers(state.record)
    if (state.record.alternate !== null && !users.includes(event.user)) return null
    const target = this.#targetAt(event.where, state)
    if (event.type === 'write') {
      target.isDone = false
      target.verified.delete(event.user)
      target.unclear.add(event.user)
    } else if (event.type === 'answer') {
      target.changed ||= event.answer.kind === 'done'
      if (event.answer.kind === 'done' || event.answer.kind === 'refused')
        target.unclear.delete(event.user)
    } else if (event.result === 'accepted' && !target.isDone) {
      target.isDone = target.verified.add(event.user).size === users.length
      if (target.isDone)
        return `${target.name}  ${target.changed ? 'changed, ' : ''}login succeeded`
    }
    return null
  }

  /**
   * Whether all targets of this step's groups are verified, although the run may have stopped for
   * another one.
   */
  isComplete({ groups }: RotationState): boolean {
    const planned = groups.flatMap(({ stage, targets }) => (stage === this.step ? targets : []))
    return (
      planned.length > 0 &&
      planned.every((target) => this.#targets.get(whereOf(target).hsmIds.join())?.isDone)
    )
  }

  /** A line for each target that was written to, but isn't verified. */
  unverified(): readonly string[] {
    return [...this.#targets.values()]
      .filter(({ isDone, changed, unclear }) => !isDone && (changed || unclear.size > 0))
      .map(({ name, unclear }) =>
        unclear.size > 0
          ? `${name}  may have changed: no clear answer`
          : `${name}  changed, not verified`,
      )
  }

  activity(state: RotationState): string {
    if (this.step === 'preflight')
      return `connecting, ${counted(reachable(state), 'HSM')} reachable so far`
    const [first, ...others] = [...this.#targets.values()].filter(({ isDone }) => !isDone)
    if (first === undefined) return ''
    const { length } = changingUsers(state.record)
    const users = length > 1 ? ` user ${first.verified.size + 1} of ${length}` : ''
    return `${first.name}  changing${users}${others.length > 0 ? `, and ${others.length} more` : ''}`
  }

  /** Null if there is nothing to report. */
  result(state: RotationState, succeeded: boolean): string | null {
    if (this.step === 'preflight') {
      if (reachable(state) === 0) return null
      if (!succeeded && state.stopped !== null) return 'stopped'
      const isResume = state.runs.at(-1)?.command !== 'start'
      const continues =
        isResume && this.hasProblems && state.stopped === null ? ', continuing with those' : ''
      return `${counted(reachable(state), 'HSM')} reachable${this.#adminLoggedIn ? ', admin logged in' : continues}`
    }
    const done = [...this.#targets.values()].filter(({ isDone }) => isDone)
    const hsms = counted(new Set(done.flatMap(({ where }) => where.hsmIds)).size, 'HSM')
    if (!succeeded) return done.length === 0 ? 'stopped' : `${hsms} verified, then stopped`
    if (this.step === 'store')
      return state.record.repeat ? "using the store's current password" : 'new password stored'
    if (this.step === 'keys') return 'both users can use the same keys'
    const { alternate } = state.record
    if (this.step === 'finalize' && !state.promoted) return 'done'
    if (this.step === 'finalize')
      return alternate ? `switched to ${alternate.to}` : 'new password is current'
    const [first, second] = done
    if (first === undefined) return 'done'
    return `${second === undefined ? first.name : hsms}  login succeeded`
  }

  #targetAt(where: Where, { record }: RotationState): TargetProgress {
    const key = where.hsmIds.join()
    const known = this.#targets.get(key)
    const name = `${where.region}  ${record.utility === 'cmu' ? key : where.clusterId}`
    const target = known ?? {
      where,
      name,
      verified: new Set(),
      changed: false,
      unclear: new Set(),
      isDone: false,
    }
    this.#targets.set(key, target)
    return target
  }
}

const reachable = ({ answers }: RotationState): number =>
  [...answers.values()].filter(Boolean).length
