import * as z from 'zod'
import { UTILITIES } from '../../clusters/choose-utility.js'
import { refOf, showClusterRef } from '../../clusters/cluster.js'
import { LockstepError } from '../../common/errors.js'
import { userOfKey } from '../../common/hsm-user.js'
import { clusterIdSchema, hsmIdSchema, regionSchema, userKeySchema } from '../../common/schemas.js'
import { readText } from '../../host/files/decode-text.js'
import { faultOf } from '../../host/files/file-error.js'
import { parseDocument } from '../../host/files/parse-document.js'
import { coldIn, exceptCold } from '../../rotation/record/cold.js'
import { skippedSchema } from '../../rotation/record/pending-record.js'
import type { Plan } from '../../rotation/record/plan.js'
import { isClusterSkipped } from '../../rotation/record/skips.js'
import { ROLLOUTS } from '../../rotation/record/targets.js'
import type { Settings } from '../settings.js'

const Cluster = z.object({
  clusterId: clusterIdSchema,
  region: regionSchema,
  profile: z.string().nullable(),
  hsmIds: z.array(hsmIdSchema),
})

/** What is read of the JSON of `rotate plan`. */
const PlanFile = z.object({
  plan: z.object({
    utility: z.enum(UTILITIES),
    users: z.array(z.object({ user: userKeySchema })).min(1),
    alternate: z.unknown(),
    clusters: z.array(Cluster).min(1),
    skipped: z.array(skippedSchema),
    rollout: z.enum(ROLLOUTS),
    missing: z.array(z.unknown()),
  }),
})

/** A plan that was saved for review, and what carries it out. */
export interface SavedPlan {
  /** For `RotateOptions.reviewed`. */
  readonly plan: Plan
  /** These override a family's. */
  readonly settings: Settings
  readonly skip: readonly string[]
}

/**
 * Reads the JSON that `rotate plan` has written.
 * @throws {LockstepError} `PLAN_UNREADABLE`, `PLAN_MALFORMED`
 */
export const readSavedPlan = async (path: string): Promise<SavedPlan> => {
  const text = await readText(path).catch((error) => {
    throw new LockstepError({ code: 'PLAN_UNREADABLE', path, fault: faultOf(error) })
  })
  const parsed = parseDocument(text, PlanFile)
  if ('fault' in parsed)
    throw new LockstepError({ code: 'PLAN_MALFORMED', path, fault: parsed.fault })
  const plan = parsed.value.plan as unknown as Plan
  const { running, cold } = clustersIn(plan)
  const [source, ...destinations] = running
  const settings = {
    ...(source && { source }),
    destinations,
    cold,
    users: plan.users.map(({ user }) => userOfKey(user)),
    alternate: Boolean(plan.alternate),
    utility: plan.utility,
    rollout: plan.rollout,
    createMissing: plan.missing.length > 0,
  }
  return { plan, settings, skip: skipsOf(plan) }
}

const clustersIn = ({ clusters, skipped }: Plan) => {
  const [all, cold] = [clusters.map(refOf), coldIn(skipped)]
  return {
    running: exceptCold(all, cold),
    cold: all.filter(({ clusterId }) => cold.includes(clusterId)),
  }
}

const skipsOf = ({ skipped }: Plan) =>
  exceptCold(skipped, coldIn(skipped)).map(({ clusterId, hsmId }) => hsmId ?? clusterId)

/**
 * Compares the HSMs of a reviewed plan with those of now. Skipped clusters don't count.
 * @throws {LockstepError} `PLAN_OUTDATED`
 */
export const requireSameHsms = (reviewed: Plan | undefined, now: Plan): void => {
  if (reviewed === undefined) return
  const hsmsOf = ({ clusters }: Plan) =>
    clusters
      .filter(({ clusterId }) => !isClusterSkipped(now.skipped, clusterId))
      .flatMap(({ hsmIds }) => hsmIds)
  const [before, after] = [hsmsOf(reviewed), hsmsOf(now)]
  const added = after.filter((hsmId) => !before.includes(hsmId))
  const removed = before.filter((hsmId) => !after.includes(hsmId))
  if (added.length + removed.length === 0) return
  throw new LockstepError({
    code: 'PLAN_OUTDATED',
    added,
    removed,
    clusters: clustersIn(reviewed).running.map(showClusterRef),
    cold: clustersIn(reviewed).cold.map(showClusterRef),
    users: reviewed.users.map(({ user }) => user),
    alternate: Boolean(reviewed.alternate),
    skip: skipsOf(now),
  })
}
