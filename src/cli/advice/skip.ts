import { groupBy } from '../../common/group-by.js'
import type { Where } from '../../hsm/target.js'
import type { Summary } from '../../rotation/summary.js'
import type { NextStep } from '../error-report.js'
import { type Situation, step } from './situation.js'

interface Obstacle {
  readonly code: string
  readonly where: Where
}

/** One command that continues without all of these targets. False if a rotation forward would have none left. */
export const skipStep = (obstacles: readonly Obstacle[], situation: Situation): NextStep | false => {
  const { summary, retryCommand } = situation
  if (summary === null) return false
  const byCluster = groupBy(obstacles, ({ where }) => where.clusterId)
  const isLost = ({ clusterId }: Pick<Where, 'clusterId'>) =>
    losesCluster(summary, clusterId, byCluster.get(clusterId) ?? [])
  // Without a rollback, skipping everything is the only way to end an open rotation.
  const mustKeepOne = !situation.hasBegun || (retryCommand !== 'rotate rollback' && summary.rollback.possible !== false)
  if (mustKeepOne && summary.clusters.every(isLost)) return false

  const values = new Set(
    obstacles.flatMap(({ where }): readonly string[] => {
      const isSilent = obstacles.some((other) => {
        return other.code === 'REGION_NOT_RESPONDING' && other.where.region === where.region
      })
      if (isSilent && summary.clusters.filter(({ region }) => region === where.region).every(isLost)) {
        return [where.region]
      }
      return isLost(where) ? [where.clusterId] : where.hsmIds
    }),
  )
  const skip = [...new Set([...situation.typed('skip'), ...values])]
  return step(`Or continue without ${values.size === 1 ? 'it' : 'them'}`, situation.retry({ skip }))
}

/** Whether every HSM of a cluster is in the way or already skipped. */
const losesCluster = (summary: Summary, clusterId: Where['clusterId'], obstacles: readonly Obstacle[]): boolean => {
  const skipped = summary.skipped.filter((skip) => skip.clusterId === clusterId).map(({ hsmId }) => hsmId)
  if (skipped.includes(null) || obstacles.some(({ where }) => where.hsmIds.length === 0)) return true
  const lost = new Set([...skipped, ...obstacles.flatMap(({ where }) => where.hsmIds)])
  const hsmIds = summary.hsmUsers.flatMap((row) => (row.clusterId === clusterId ? row.hsmIds : []))
  return hsmIds.length > 0 && hsmIds.every((hsmId) => lost.has(hsmId))
}
