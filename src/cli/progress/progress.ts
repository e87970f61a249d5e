import { counted } from '../../common/text.js'
import type { Entry, RotationStep } from '../../rotation/events.js'
import { hsmUserOf, type RotationState } from '../../rotation/state.js'
import { headlineOf } from '../advice/advise.js'
import { noticeOf } from './notices.js'
import { StepProgress } from './step-progress.js'

/** The result of a target or of a step, or a notice. */
export type ProgressLine = { readonly step: RotationStep; readonly text: string } & (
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
        return event.step === this.current?.step ? [] : this.#endStep(state, true, new StepProgress(event.step))
      case 'plan':
        return this.current?.step === 'preflight' ? this.#endStep(state, true) : []
      case 'stopped': {
        const [problem] = event.problems
        return this.#endStep(state, !problem || problem.code === 'PAUSE_REQUESTED' || state.finished !== null)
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

  /** For example "3 of 11 HSMs have the new password". Computed on demand, because it looks at every user. */
  get count(): string {
    this.#count ??= this.state === null ? '' : countOf(this.state)
    return this.#count
  }

  #endStep(state: RotationState, reachedEnd: boolean, next: StepProgress | null = null): readonly ProgressLine[] {
    const ended = this.current
    this.current = next
    if (ended === null) return []
    const { step } = ended
    const succeeded = step === 'preflight' ? reachedEnd && !ended.hasProblems : reachedEnd || ended.isComplete(state)
    const text = ended.result(state, succeeded)
    const targets = (succeeded ? [] : ended.unverified()).map((text): ProgressLine => ({ kind: 'target', step, text }))
    return text === null ? targets : [...targets, { kind: 'step', step, succeeded, text }]
  }
}

const countOf = (state: RotationState): string => {
  const isRollback = state.step === 'rollback'
  const wanted = isRollback ? ['old', 'unchanged'] : ['new']
  const hsms = state.clusters.flatMap(({ clusterId, hsmIds }) =>
    hsmIds.map((hsmId) =>
      state.record.users.every((user) => wanted.includes(hsmUserOf(state, user, clusterId, hsmId).state)),
    ),
  )
  const password = isRollback ? 'old' : state.record.repeat ? "store's" : 'new'
  return `${hsms.filter(Boolean).length} of ${counted(hsms.length, 'HSM')} have the ${password} password`
}
