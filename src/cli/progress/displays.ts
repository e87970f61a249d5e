import { printable } from '../../common/printable.js'
import { counted } from '../../common/text.js'
import { type Frame, LiveList } from '../../host/terminal/live-list.js'
import { marks } from '../../host/terminal/style.js'
import type { RotationState } from '../../rotation/history/state.js'
import type { Entry, RotationStep } from '../../rotation/journal/events.js'
import { switchesUser } from '../../rotation/record/alternate.js'
import { formatTime } from './notices.js'
import { Progress } from './progress.js'

/** Shows a run's progress on stderr. */
interface Display {
  onEvent(entry: Entry, state: RotationState): void
  note(text: string): void
  /** Frees the terminal until the next entry. */
  pause(): Promise<void>
  /** Like `pause`, but at once, for a program that is about to exit. */
  release(): void
}

const TITLES: Readonly<Record<RotationStep, string>> = {
  preflight: 'Checks',
  store: 'Store',
  source: 'Source',
  canary: 'Canary',
  rollout: 'Rollout',
  keys: 'Keys',
  finalize: 'Finish',
  rollback: 'Rollback',
}

/** Steps whose targets have lines of their own. */
const CHANGING: readonly RotationStep[] = ['source', 'canary', 'rollout', 'rollback']

/** Lines with the time, for logs. */
export const plainDisplay = (write: (text: string) => void, now = () => new Date()): Display => {
  const progress = new Progress()
  const print = (at: string, step: string, text: string) => {
    for (const line of text.split('\n'))
      write(`${formatTime(at)} ${step.padEnd(10)} ${line.replace(/(?<=\S) {2,}/g, ' ')}`)
  }
  return {
    onEvent: (entry, state) => {
      for (const line of progress.onEvent(entry, state)) {
        const isRepeated = line.kind === 'step' && line.succeeded && CHANGING.includes(line.step)
        if (!isRepeated) print(entry.at, line.step, line.text)
      }
    },
    note: (text) =>
      progress.current === null
        ? write(text)
        : print(now().toISOString(), progress.current.step, text),
    pause: async () => {},
    release: () => {},
  }
}

/** One line for each step; the running one and those to come are redrawn. */
export const terminalDisplay = (write: (text: string) => void): Display => {
  const progress = new Progress()
  let startedAt = Date.now()
  let isPaused = true
  const list = new LiveList(
    () => (isPaused ? null : frameOf(progress, Date.now() - startedAt)),
    write,
  )
  return {
    onEvent: (entry, state) => {
      if (entry.event.type === 'run') startedAt = Date.parse(entry.at)
      const before = isPaused ? null : progress.current
      isPaused = false
      for (const line of progress.onEvent(entry, state)) {
        if (line.kind === 'notice') list.print(line.text.replace(/^/gm, '  '))
        if (line.kind === 'step')
          list.print(`${marks()[line.succeeded ? 'ok' : 'failed']} ${titled(line.step, line.text)}`)
      }
      if (progress.current !== before) void list.redraw()
    },
    note: (text) => list.print(text),
    pause: () => {
      isPaused = true
      return list.redraw()
    },
    release: () => list.release(),
  }
}

const titled = (step: RotationStep, text: string): string =>
  `${TITLES[step].padEnd(10)}${text}`.trimEnd()

const frameOf = ({ current, state, count }: Progress, elapsedMs: number): Frame | null => {
  if (current === null || state === null) return null
  const keys = switchesUser(state.record) ? (['keys'] as const) : []
  const steps = [
    ...new Set<RotationStep>([
      'store',
      ...state.groups.map(({ stage }) => stage),
      ...keys,
      'finalize',
    ]),
  ]
  const later = steps.includes(current.step) ? steps.slice(steps.indexOf(current.step) + 1) : []
  const seconds = Math.max(0, Math.floor(elapsedMs / 1000))
  const elapsed = `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, '0')}`
  return {
    running: printable(titled(current.step, current.activity(state))),
    waiting: later.map((step) => titled(step, placesOf(state, step))),
    footer: current.step === 'preflight' ? elapsed : `${count}, ${elapsed}`,
  }
}

const placesOf = ({ groups }: RotationState, step: RotationStep): string => {
  const targets = groups.flatMap(({ stage, targets }) => (stage === step ? targets : []))
  const regions = [...new Set(targets.map(({ region }) => region))]
  return regions.length > 2 ? counted(regions.length, 'Region') : regions.join(', ')
}
