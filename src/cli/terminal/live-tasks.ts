// What a terminal's animated list says: the running step, the rest of its stage, and the later stages.

import { type KeyEvent, PHASES, type Phase } from '../../core/io/io.js'
import { shortenList } from '../../core/text/format.js'
import { isTargetDone, isTargetUnverified, type Progress, type StageEvent } from './progress.js'
import {
  describeRunningWait,
  distinctTargetIds,
  downtimeSoFar,
  keepsRunning,
  PHASE_TITLES,
  phaseTitle,
  stageTitles,
  targetRow,
} from './progress-wording.js'

const BAR_WIDTH = 20

/** The most lines for later stages, so that they don't push what has happened off the screen. */
const MAX_LATER_STAGES = 4

/** The titles in the animated list. */
export interface LiveTasks {
  readonly running: readonly string[]
  readonly waiting: readonly string[]
  /** It's only set if the tasks above are the steps of a stage. */
  readonly laterStages?: readonly string[] | undefined
}

/** Returns what is running, and what comes after it. One of several families has a single line. */
export function liveTasksOf(progress: Progress): LiveTasks {
  const { prefix, isOneOfSeveral, plan, stage, isChangePending, isUndoing } = progress
  if (progress.isAwaitingTurn) return { running: [], waiting: [`${prefix}Waiting for its turn`] }
  const running = runningTitles(progress)
  if (running.length === 0)
    return { running, waiting: isOneOfSeveral && plan && isChangePending ? [plan.family] : [] }
  if (isOneOfSeveral) return { running: [prefix + running.join('. ')], waiting: [] }
  if (stage === null) return { running, waiting: [] }
  if (isUndoing) return { running, waiting: [], laterStages: [] }
  return { running, waiting: laterPhases(progress, stage), laterStages: laterStages(stage) }
}

function runningTitles(progress: Progress): string[] {
  const { task, isInPhase, keys, waits, isChangePending, hasBegun } = progress
  const titles = [
    ...(task ? [task] : []),
    ...(isInPhase ? titlesOfPhase(progress) : []),
    ...[...keys.values()].map(drawBar),
    ...[...waits.values()].map(describeRunningWait),
  ]
  const isBetweenSteps = titles.length === 0 && isChangePending && hasBegun
  return isBetweenSteps ? [withDowntime(progress, 'Prepare the next step')] : titles
}

/** Returns a row for each target that is being written, or else the title of the phase. */
function titlesOfPhase(progress: Progress): string[] {
  const { phase, targets, stage, isOneOfSeveral } = progress
  const title = phaseTitle(progress)
  if (phase === 'set' && progress.summarizesTargets) {
    const done = distinctTargetIds(progress, targets.filter(isTargetDone)).length
    return [withDowntime(progress, `${title} (${done} of ${stage?.targetCount} done)`)]
  }
  const writes = targets.filter(isTargetUnverified)
  if (isOneOfSeveral || writes.length === 0) return [withDowntime(progress, title)]
  return writes.map((write) => {
    const downtime = downtimeSoFar(progress, write.region)
    return targetRow(progress, write, downtime ? `down for ${downtime}` : '')
  })
}

function withDowntime(progress: Progress, title: string): string {
  const downtime = downtimeSoFar(progress)
  return downtime ? `${title}, down for ${downtime}` : title
}

/** Returns the titles of the phases that the plan expects in the rest of a stage. */
function laterPhases(progress: Progress, { regions, targetCount }: StageEvent): string[] {
  const { plan } = progress
  if (plan === null) return []
  const planned = plan.stages.flat().filter(({ region }) => regions.includes(region))
  const secrets = [...new Set(planned.flatMap(({ publishes }) => publishes))]
  const stops = planned.some((region) => region.stops)
  const restarts = stops || secrets.length > 0
  const isExpected: Partial<Record<Phase, boolean>> = {
    'before-change': stops && plan.hooks.includes('before-change'),
    set: targetCount > 0,
    publish: secrets.length > 0,
    'after-change': restarts && plan.hooks.includes('after-change'),
    bake: restarts && targetCount > 0 && plan.bakeTimeMs > 0,
  }
  const titles = { ...PHASE_TITLES, publish: `Publish the password to ${shortenList(secrets)}` }
  if (regions.every((region) => keepsRunning(progress, region)))
    titles['after-change'] = 'Restart applications'
  return PHASES.slice(PHASES.indexOf(progress.phase) + 1).flatMap((phase) =>
    isExpected[phase] ? titles[phase] : [],
  )
}

function laterStages(stage: StageEvent): string[] {
  const titles = stageTitles(stage).slice(1)
  if (titles.length <= MAX_LATER_STAGES) return titles
  const shown = titles.slice(0, MAX_LATER_STAGES - 1)
  return [...shown, `${titles.length - shown.length} more stages`]
}

function drawBar({ region, command, position, total }: KeyEvent): string {
  const bar = '█'.repeat(Math.floor((BAR_WIDTH * position) / total)).padEnd(BAR_WIDTH, '░')
  return `${command} in ${region} ${bar} ${position}/${total}`
}
