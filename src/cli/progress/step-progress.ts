import type { UserKey } from '../../common/hsm-user.js'
import { counted } from '../../common/text.js'
import { type Where, whereOf } from '../../hsm/target.js'
import type { RotationEvent, RotationStep } from '../../rotation/events.js'
import type { RotationState } from '../../rotation/state.js'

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
export class StepProgress {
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
    if (this.step === 'preflight' || (event.type !== 'write' && event.type !== 'answer' && event.type !== 'login')) {
      return null
    }

    const target = this.#targetAt(event.where, state)
    if (event.type === 'write') {
      target.isDone = false
      target.verified.delete(event.user)
      target.unclear.add(event.user)
    } else if (event.type === 'answer') {
      target.changed ||= event.answer.kind === 'done'
      if (event.answer.kind === 'done' || event.answer.kind === 'refused') target.unclear.delete(event.user)
    } else if (event.result === 'accepted' && !target.isDone) {
      target.isDone = target.verified.add(event.user).size === state.record.users.length
      if (target.isDone) return `${target.name}  ${target.changed ? 'changed, ' : ''}login succeeded`
    }
    return null
  }

  /** Whether all targets of this step's groups are verified, although the run may have stopped for another one. */
  isComplete({ groups }: RotationState): boolean {
    const planned = groups.flatMap(({ stage, targets }) => (stage === this.step ? targets : []))
    return planned.length > 0 && planned.every((target) => this.#targets.get(whereOf(target).hsmIds.join())?.isDone)
  }

  /** A line for each target that was written to, but isn't verified. */
  unverified(): readonly string[] {
    return [...this.#targets.values()]
      .filter(({ isDone, changed, unclear }) => !isDone && (changed || unclear.size > 0))
      .map(({ name, unclear }) =>
        unclear.size > 0 ? `${name}  may have changed: no clear answer` : `${name}  changed, not verified`,
      )
  }

  activity(state: RotationState): string {
    if (this.step === 'preflight') return `connecting, ${counted(reachable(state), 'HSM')} reachable so far`
    const [first, ...others] = [...this.#targets.values()].filter(({ isDone }) => !isDone)
    if (first === undefined) return ''
    const { length } = state.record.users
    const users = length > 1 ? ` user ${first.verified.size + 1} of ${length}` : ''
    return `${first.name}  changing${users}${others.length > 0 ? `, and ${others.length} more` : ''}`
  }

  /** Null if there is nothing to report. */
  result(state: RotationState, succeeded: boolean): string | null {
    if (this.step === 'preflight') {
      if (reachable(state) === 0) return null
      const isResume = state.runs.at(-1)?.command !== 'start'
      const continues = isResume && this.hasProblems && state.stopped === null ? ', continuing with those' : ''
      return `${counted(reachable(state), 'HSM')} reachable${this.#adminLoggedIn ? ', admin logged in' : continues}`
    }
    const done = [...this.#targets.values()].filter(({ isDone }) => isDone)
    const hsms = counted(new Set(done.flatMap(({ where }) => where.hsmIds)).size, 'HSM')
    if (!succeeded) return done.length === 0 ? 'stopped' : `${hsms} verified, then stopped`
    if (this.step === 'store') return state.record.repeat ? "using the store's current password" : 'new password stored'
    if (this.step === 'finalize') return state.promoted ? 'new password is current' : 'done'
    const [first, second] = done
    if (first === undefined) return 'done'
    return `${second === undefined ? first.name : hsms}  login succeeded`
  }

  #targetAt(where: Where, { record }: RotationState): TargetProgress {
    const key = where.hsmIds.join()
    const known = this.#targets.get(key)
    const name = `${where.region}  ${record.utility === 'cmu' ? key : where.clusterId}`
    const target = known ?? { where, name, verified: new Set(), changed: false, unclear: new Set(), isDone: false }
    this.#targets.set(key, target)
    return target
  }
}

const reachable = ({ answers }: RotationState): number => [...answers.values()].filter(Boolean).length
