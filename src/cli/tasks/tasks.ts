import type { ListrTask } from 'listr2'
import { printable } from '../../common/printable.js'
import { counted, formatDuration } from '../../common/text.js'
import type { RotationStep } from '../../rotation/journal/events.js'
import { AFTER_CONFIRMATION_WAIT, WAITS } from '../views/events.js'
import type { Step, TargetProgress } from './step.js'

// The engine does the work. These tasks only wait for its steps, and say how each one ended.

const TITLES: Readonly<Record<RotationStep, string>> = {
  preflight: 'Checks',
  store: 'Store',
  source: 'Source',
  canary: 'Canary',
  rollout: 'Rollout',
  keys: 'Keys',
  finalize: 'Finish',
  rollback: 'Rollback',
  confirm: 'Confirm',
}

/** With this many subtasks of one step, the whole list fits on a screen of 24 rows. */
const MAX_ROWS = 6

const REPAIR_TITLES = { ...TITLES, rollout: 'Repair', rollback: 'Cancel' }

const titleOf = ({ name, state }: Step, text: string): string => {
  const title = (state.record.repair ? REPAIR_TITLES : TITLES)[name]
  return `${title.padEnd(10)}${printable(text)}`.trimEnd()
}

const regionsOf = ({ planned }: Step): string => {
  const regions = [...new Set(planned.map(({ region }) => region))]
  return regions.length > 2 ? counted(regions.length, 'Region') : regions.join(', ')
}

/**
 * The task of a step, with a subtask for each cluster or HSM that the engine reaches in it.
 * @param countdown returns the line about those that are silent, if any
 */
export const stepTask = (step: Step, live: boolean, countdown: () => string | null): ListrTask => ({
  title: titleOf(step, regionsOf(step)),
  enabled: () => step.status !== 'never-reached',
  task: (_, parent) => {
    // The display waits for this, because listr2 first loads its renderer's packages.
    step.wakeTasks()
    // A subtask without a title is hidden, so there can be one for every HSM that may come.
    const hsms = step.state.clusters.flatMap(({ hsmIds }) => hsmIds)
    const targets = hsms.map((_, index) => targetTask(step, index, live))
    const whole: ListrTask = {
      task: async (_, footer) => {
        while (step.status === 'running') {
          if (live) footer.output = footerOf(step, countdown())
          await step.changed()
        }
        parent.title = titleOf(step, step.result)
        if (step.status === 'stopped') throw new Error(step.result)
      },
    }
    return parent.newListr([...targets, whole], { concurrent: true })
  },
})

/** The subtask of the target that the engine reaches as the `index`-th of its step. */
const targetTask = (step: Step, index: number, live: boolean): ListrTask => ({
  exitOnError: false,
  task: async (_, task) => {
    while (step.status === 'running' && step.targets.size <= index) await step.changed()
    const target = [...step.targets.values()][index]
    if (target === undefined) return
    await (live ? drawActivity : logCommands)(task, step, target)
    const hasFailed = !target.isVerified && step.status === 'stopped'
    // If the engine went on without this target, it has nothing to say.
    const hasResult = target.isVerified || hasFailed
    task.title = hasResult && (!live || hasRoom(step, target)) ? target.result : ''
    if (hasFailed) throw new Error(target.result)
  },
})

type Follow = (
  task: { title: string; output: string },
  step: Step,
  target: TargetProgress,
) => Promise<void>

const drawActivity: Follow = async (task, step, target) => {
  while (step.status === 'running' && !target.isVerified) {
    task.title = hasRoom(step, target) ? target.activity : ''
    await step.changed()
  }
}

/** A log gets a line for the first command of each kind, however many users there are. */
const logCommands: Follow = async (task, step, target) => {
  let logged = 0
  while (step.status === 'running' && !target.isVerified) {
    if (target.commands.size > logged) task.output = target.activity
    logged = target.commands.size
    await step.changed()
  }
}

/** A step with many targets shows only the first of those that aren't verified yet. */
const hasRoom = (step: Step, target: TargetProgress): boolean =>
  Math.max(step.planned.length, step.targets.size) <= MAX_ROWS ||
  step.unverified.slice(0, MAX_ROWS).includes(target)

const footerOf = ({ state, count, wait, unverified }: Step, countdown: string | null): string => {
  const elapsedMs = Date.now() - Date.parse(state.runs.at(-1)?.owner.since ?? '')
  const status = `${count} (${formatDuration(Math.max(0, elapsedMs))})`
  if (countdown !== null) return `${countdown}\n${status}`
  if (wait === null) return status
  const leftMs = Date.parse(wait.until) - Date.now()
  const hasDrained = wait.reason === 'drain' && unverified.length === 0
  if (leftMs <= 0 || hasDrained) return status
  const waiting = `Waiting ${formatDuration(leftMs)}: ${WAITS[wait.reason]}`
  if (wait.reason !== 'confirmation') return `${waiting}\n${status}`
  return `${waiting}\n${status}\n${AFTER_CONFIRMATION_WAIT}`
}
