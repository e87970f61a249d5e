import { type Frame, LiveList } from '../../host/terminal/live-list.js'
import { marks } from '../../host/terminal/look.js'
import { printable } from '../../host/terminal/printable.js'
import type { Entry, RotationStep } from '../../rotation/events.js'
import type { RotationState } from '../../rotation/state.js'
import { formatTime } from './notices.js'
import { Progress } from './progress.js'

/** Shows a run's progress on stderr. */
export interface Display {
  onEvent(entry: Entry, state: RotationState): void
  say(text: string): void
  /** Frees the terminal until the next entry. */
  pause(): Promise<void>
  /** The same at once, for a program that is about to exit. */
  release(): void
}

const TITLES: Readonly<Record<RotationStep, string>> = {
  preflight: 'Checks',
  store: 'New password',
  source: 'Source',
  canary: 'Canary',
  rollout: 'Rollout',
  finalize: 'Finish',
  rollback: 'Rollback',
}

/** Steps whose targets have lines of their own. */
const CHANGING: readonly RotationStep[] = ['source', 'canary', 'rollout', 'rollback']

/** Lines with the time, for logs. */
export const plainDisplay = (write: (text: string) => void, now = () => new Date()): Display => {
  const progress = new Progress()
  const print = (at: string, step: string, text: string) => {
    for (const line of text.split('\n')) write(`${formatTime(at)} ${step.padEnd(10)} ${line}`)
  }
  return {
    onEvent: (entry, state) => {
      for (const news of progress.onEvent(entry, state)) {
        const isRepeated = news.kind === 'step' && news.succeeded && CHANGING.includes(news.step)
        if (!isRepeated) print(entry.at, news.step, news.text)
      }
    },
    say: (text) => (progress.work === null ? write(text) : print(now().toISOString(), progress.work.step, text)),
    pause: async () => {},
    release: () => {},
  }
}

/** One line for each step; the running one and those to come are redrawn. */
export const terminalDisplay = (write: (text: string) => void): Display => {
  const progress = new Progress()
  let startedAt = Date.now()
  let isPaused = true
  const list = new LiveList(() => (isPaused ? null : frameOf(progress, Date.now() - startedAt)), write)
  return {
    onEvent: (entry, state) => {
      if (entry.event.type === 'run') startedAt = Date.parse(entry.at)
      const before = isPaused ? null : progress.work
      isPaused = false
      for (const news of progress.onEvent(entry, state)) {
        if (news.kind === 'notice') list.print(news.text.replace(/^/gm, '  '))
        if (news.kind === 'step')
          list.print(`${marks()[news.succeeded ? 'ok' : 'failed']} ${line(news.step, news.text)}`)
      }
      if (progress.work !== before) void list.redraw()
    },
    say: (text) => list.print(text),
    pause: () => {
      isPaused = true
      return list.redraw()
    },
    release: () => list.release(),
  }
}

const line = (step: RotationStep, text: string): string => `${TITLES[step].padEnd(14)}${text}`.trimEnd()

const frameOf = ({ work, state, count }: Progress, elapsedMs: number): Frame | null => {
  if (work === null || state === null) return null
  const steps = [...new Set<RotationStep>(['store', ...state.groups.map(({ stage }) => stage), 'finalize'])]
  const seconds = Math.max(0, Math.floor(elapsedMs / 1000))
  const elapsed = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
  return {
    running: printable(line(work.step, work.activity(state))),
    waiting: steps.includes(work.step) ? steps.slice(steps.indexOf(work.step) + 1).map((step) => TITLES[step]) : [],
    footer: work.step === 'preflight' ? elapsed : `${count}, ${elapsed}`,
  }
}
