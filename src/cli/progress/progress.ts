import { counted } from '../../common/text.js'
import type { Entry, RotationStep } from '../../rotation/events.js'
import { hsmUserOf, type RotationState } from '../../rotation/state.js'
import { headlineOf } from '../advice/advise.js'
import { noticeOf } from './notices.js'
import { StepProgress } from './step-progress.js'

/** Something to tell the operator. */
export type News = { readonly step: RotationStep; readonly text: string } & (
  | { readonly kind: 'target' | 'notice' }
  | { readonly kind: 'step'; readonly succeeded: boolean }
)

/** Follows a run's entries, and says which of them are news. Both the terminal and plain lines show these. */
export class Progress {
  /** Null between steps. */
  work: StepProgress | null = null
  state: RotationState | null = null
  #count: string | null = null
  #lastProblem: string | null = null

  onEvent({ at, event }: Entry, state: RotationState): readonly News[] {
    // `status --watch` joins in the middle of a step.
    if (this.state === null && event.type !== 'stopped') this.work = new StepProgress(state.step)
    this.state = state
    this.#count = null
    switch (event.type) {
      case 'run':
        this.work = new StepProgress('preflight')
        return []
      case 'step':
        return event.step === this.work?.step ? [] : this.#endStep(state, true, new StepProgress(event.step))
      case 'plan':
        return this.work?.step === 'preflight' ? this.#endStep(state, true) : []
      case 'stopped': {
        const [problem] = event.problems
        return this.#endStep(state, !problem || problem.code === 'PAUSE_REQUESTED' || state.finished !== null)
      }
    }
    const news: News[] = []
    const step = this.work?.step ?? state.step
    const target = this.work?.onEvent(event, state) ?? null
    const notice = event.type === 'problem' ? headlineOf(event.problem) : noticeOf(at, event)
    if (target !== null) news.push({ kind: 'target', step, text: target })
    // Every target reports a refused admin password, although only one was asked.
    const isRepeated = event.type === 'problem' && notice === this.#lastProblem
    if (event.type === 'problem') this.#lastProblem = notice
    if (notice !== null && !isRepeated) news.push({ kind: 'notice', step, text: notice })
    return news
  }

  /** For example "3 of 11 HSMs have the new password". It's computed on demand, since it looks at every user. */
  get count(): string {
    this.#count ??= this.state === null ? '' : countOf(this.state)
    return this.#count
  }

  #endStep(state: RotationState, reachedEnd: boolean, next: StepProgress | null = null): readonly News[] {
    const { work } = this
    this.work = next
    if (work === null) return []
    const { step } = work
    const succeeded = step === 'preflight' ? reachedEnd && !work.hasProblems : reachedEnd || work.isComplete(state)
    const text = work.result(state, succeeded)
    const targets = (succeeded ? [] : work.unverified()).map((text): News => ({ kind: 'target', step, text }))
    return text === null ? targets : [...targets, { kind: 'step', step, succeeded, text }]
  }
}

const countOf = (state: RotationState): string => {
  const isBack = state.step === 'rollback'
  const wanted = isBack ? ['old', 'unchanged'] : ['new']
  const hsms = state.clusters.flatMap(({ clusterId, hsmIds }) =>
    hsmIds.map((hsmId) =>
      state.record.users.every((user) => wanted.includes(hsmUserOf(state, user, clusterId, hsmId).state)),
    ),
  )
  const done = hsms.filter(Boolean).length
  return `${done} of ${counted(hsms.length, 'HSM')} verified with the ${isBack ? 'old password, or unchanged' : 'new password'}`
}
