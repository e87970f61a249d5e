import { readFile } from 'node:fs/promises'
import * as z from 'zod'
import { refOf, showClusterRef } from '../../clusters/cluster.js'
import { refusal, usageError } from '../../common/errors.js'
import { decodeText } from '../../host/files/decode-text.js'
import { formatFileError } from '../../host/files/file-error.js'
import { parseDocument } from '../../host/files/parse-document.js'
import type { Plan } from '../../rotation/plan.js'
import { ROLLOUTS } from '../../rotation/targets.js'
import type { SomeFlagValues } from '../options/flags.js'

const Cluster = z.object({
  clusterId: z.string(),
  region: z.string(),
  profile: z.string().nullable(),
  hsmIds: z.array(z.string()),
})

/** What `rotate start --plan` reads of the JSON of `rotate plan`. */
const PlanFile = z.object({
  plan: z.object({
    utility: z.enum(['cmu', 'cloudhsm-cli']),
    users: z.array(z.object({ user: z.string() })).min(1),
    clusters: z.array(Cluster).min(1),
    skipped: z.array(z.object({ clusterId: z.string(), hsmId: z.string().nullable(), reason: z.string().nullable() })),
    rollout: z.enum(ROLLOUTS),
    missing: z.array(z.unknown()),
  }),
})

const NEW_PLAN = 'Write a new plan with: lockstep rotate plan --out FILE'

type Typed = SomeFlagValues<'skip' | 'reason'>

/** @throws {OperatorError} exit 2: `PLAN_UNREADABLE`, `PLAN_MALFORMED` */
export const readPlan = async (path: string, typed: Typed) => {
  const text = await readFile(path)
    .then(decodeText)
    .catch((error) => {
      throw usageError('PLAN_UNREADABLE', `the plan "${path}" ${formatFileError(error)}`, [NEW_PLAN])
    })
  const parsed = parseDocument(text, PlanFile)
  if ('fault' in parsed) throw usageError('PLAN_MALFORMED', `the plan "${path}" ${parsed.fault}`, [NEW_PLAN])
  const plan = parsed.value.plan as unknown as Plan
  return { flags: flagsOfPlan(plan, typed), requireSameHsms: (now: Plan) => requireSameHsms(plan, now) }
}

/** The flags that a plan replaces. */
const flagsOfPlan = (plan: Plan, typed: Typed) => {
  const [source, ...destination] = plan.clusters.map(refOf).map(showClusterRef)
  return {
    source,
    destination,
    user: plan.users.map(({ user }) => user),
    utility: plan.utility,
    rollout: plan.rollout,
    skip: [...plan.skipped.map(({ clusterId, hsmId }) => hsmId ?? clusterId), ...(typed.skip ?? [])],
    reason: typed.reason ?? plan.skipped[0]?.reason ?? undefined,
    'create-missing': plan.missing.length > 0,
  }
}

/** @throws {OperatorError} `PLAN_OUTDATED` (exit 3) if HSMs were added or removed. Skipped clusters don't count. */
const requireSameHsms = (planned: Plan, now: Plan): void => {
  const skipped = now.skipped.filter(({ hsmId }) => hsmId === null).map(({ clusterId }) => clusterId)
  const hsmsOf = ({ clusters }: Plan) =>
    clusters.filter(({ clusterId }) => !skipped.includes(clusterId)).flatMap(({ hsmIds }) => hsmIds)
  const [before, after] = [hsmsOf(planned), hsmsOf(now)]
  const changes = [
    ...after.filter((hsmId) => !before.includes(hsmId)).map((hsmId) => `${hsmId} was added`),
    ...before.filter((hsmId) => !after.includes(hsmId)).map((hsmId) => `${hsmId} was removed`),
  ]
  if (changes.length > 0) throw refusal('PLAN_OUTDATED', `the plan is out of date: ${changes.join(', ')}`, [NEW_PLAN])
}
