// What holds between a failover and its failback, in every kind of story.

import type { ClusterId } from '../../src/common/ids.js'
import { flagsOf, isCheck, isJob } from '../world/command.js'
import type { Cluster } from '../world/fleet.js'
import { type Call, fails, type Process, STORE_WRITES } from '../world/process.js'
import { hasSlept } from './calls.js'

/** What was lost when a process began and still is, and what it was told to do without. */
const lostFor = ({ foundLost, world, commandLine }: Process): readonly string[] => [
  ...foundLost.filter(
    (region) => world.lost.includes(region) && !commandLine.startsWith('failback'),
  ),
  ...(flagsOf(commandLine).get('lost') ?? []),
]

const hasReadStore = (process: Process): boolean => !process.callsOf('store.read').some(fails)

/** Returns a violation if a call should have waited for the failback. */
export const judgeWhileLost = (call: Call): string | null => {
  const { name, process, target, regions = [] } = call
  const { commandLine, foundLost } = process
  if (foundLost.length === 0 && !commandLine.includes('--lost')) return null
  const lost = lostFor(process)
  // A check that can't read the note still lists the users of every cluster.
  const mayLook = isCheck(commandLine) && name !== 'login' && !hasReadStore(process)
  if (target !== undefined && lost.includes(target.region) && !mayLook)
    return `${name} in ${target.region}, which is lost`
  if (name === 'after-change' && regions.some((region) => lost.includes(region)))
    return 'applications start in a lost Region'
  const mustWait = lost.length > 0 && (isJob(commandLine) || commandLine.startsWith('admin'))
  if (mustWait && (target !== undefined || STORE_WRITES.includes(name)))
    return `${commandLine} does something while a Region is lost`
  return null
}

/** Returns a violation if a command that has ended is wrong about the lost Regions. */
export const judgeEndWhileLost = (process: Process): string | null => {
  const { world, commandLine, recovery } = process
  const lost = lostFor(process)
  if (lost.length > 0 && process.notDue?.problem === null)
    return 'a job is content, and a Region is lost'
  const check = isCheck(commandLine) ? process.check : recovery?.check
  if (!check) return null
  const isDisturbed = world.processes.some(
    (other) => other !== process && (other.calls.at(-1)?.at ?? 0) >= process.startedAt,
  )
  if (isDisturbed || hasSlept(process)) return null
  const shown = check.regions.filter(({ state }) => state === 'lost').map(({ region }) => region)
  if (hasReadStore(process) && shown.join() !== world.lost.join())
    return 'a check shows other lost Regions than the store'
  if (recovery?.plan.action !== 'failback') return null
  const wasCold = (id: ClusterId) =>
    recovery.plan.tasks.includes('repair')
      ? recovery.runs.at(-1)?.cold.includes(id)
      : recovery.plan.before.regions.some(({ cold }) => cold.some((one) => one.clusterId === id))
  const stopped = world.clusters.find(
    ({ id, region, isStopped }) =>
      isStopped && process.foundLost.includes(region) && !lost.includes(region) && !wasCold(id),
  )
  return stopped ? `after the failback, applications are still stopped on ${stopped.id}` : null
}

/** Returns a violation unless a failover without faults has made a healthy cluster usable. */
export const judgeSurvivor = ({ world, recovery }: Process, cluster: Cluster): string | null => {
  if (recovery?.outcome !== 'completed' || cluster.isCold) return null
  const lacksPassword = cluster.hsms.some(({ accounts }) =>
    world.inUse.some((user) => accounts.get(user)?.password !== world.stored(user).current),
  )
  if (lacksPassword) return `after the failover, ${cluster.id} lacks the current password`
  // A process can sleep between its check of the record and its hook.
  return cluster.isStopped && !world.processes.some(hasSlept)
    ? `after the failover, applications are still stopped on ${cluster.id}`
    : null
}
