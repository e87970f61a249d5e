import * as z from 'zod'
import { UTILITIES } from '../../clusters/choose-utility.js'
import { refOf, showClusterRef } from '../../clusters/cluster.js'
import { type FlagChanges, refusal, usageError } from '../../common/errors.js'
import { cutShort } from '../../common/text.js'
import { readText } from '../../host/files/decode-text.js'
import { formatFileError } from '../../host/files/file-error.js'
import { parseDocument } from '../../host/files/parse-document.js'
import type { Plan } from '../../rotation/record/plan.js'
import { ROLLOUTS } from '../../rotation/record/targets.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'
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
    utility: z.enum(UTILITIES),
    users: z.array(z.object({ user: z.string() })).min(1),
    alternate: z.unknown(),
    clusters: z.array(Cluster).min(1),
    skipped: z.array(z.object({ clusterId: z.string(), hsmId: z.string().nullable() })),
    rollout: z.enum(ROLLOUTS),
    missing: z.array(z.unknown()),
  }),
})

type Typed = SomeFlagValues<'plan' | 'skip'>

/** @throws {OperatorError} exit 2: `PLAN_UNREADABLE`, `PLAN_MALFORMED` */
export const readPlan = async (typed: Typed, line: CommandLine) => {
  const { plan: path = '' } = typed
  const writePlan = (flags: FlagChanges = {}) => [
    {
      text: 'Write a new plan',
      command: formatCommand(line, 'rotate plan', { ...flags, out: path }),
    },
  ]
  const text = await readText(path).catch((error) => {
    throw usageError('PLAN_UNREADABLE', `the plan "${path}" ${formatFileError(error)}`, writePlan())
  })
  const parsed = parseDocument(text, PlanFile)
  if ('fault' in parsed)
    throw usageError('PLAN_MALFORMED', `the plan "${path}" ${parsed.fault}`, writePlan())
  const plan = parsed.value.plan as unknown as Plan
  const flags = flagsOfPlan(plan, typed)
  /** @throws {OperatorError} `PLAN_OUTDATED` (exit 3) */
  const requireSameHsms = (now: Plan): void => {
    const changes = changedHsms(plan, now)
    if (changes.length === 0) return
    const { source = [], destination, user, alternate, skip } = flags
    const advice = writePlan({ source, destination, user, alternate, skip })
    throw refusal('PLAN_OUTDATED', `the plan is out of date: ${cutShort(changes, ', ', 1)}`, advice)
  }
  return { flags, requireSameHsms }
}

/** The flags that a plan replaces. */
const flagsOfPlan = (plan: Plan, typed: Typed) => {
  const [source, ...destination] = plan.clusters.map(refOf).map(showClusterRef)
  return {
    source,
    destination,
    user: plan.users.map(({ user }) => user),
    alternate: Boolean(plan.alternate),
    utility: plan.utility,
    rollout: plan.rollout,
    skip: [
      ...plan.skipped.map(({ clusterId, hsmId }) => hsmId ?? clusterId),
      ...(typed.skip ?? []),
    ],
    'create-missing': plan.missing.length > 0,
  }
}

/** Skipped clusters don't count. */
const changedHsms = (planned: Plan, now: Plan): readonly string[] => {
  const skipped = now.skipped
    .filter(({ hsmId }) => hsmId === null)
    .map(({ clusterId }) => clusterId)
  const hsmsOf = ({ clusters }: Plan) =>
    clusters.filter(({ clusterId }) => !skipped.includes(clusterId)).flatMap(({ hsmIds }) => hsmIds)
  const [before, after] = [hsmsOf(planned), hsmsOf(now)]
  return [
    ...after.filter((hsmId) => !before.includes(hsmId)).map((hsmId) => `${hsmId} was added`),
    ...before.filter((hsmId) => !after.includes(hsmId)).map((hsmId) => `${hsmId} was removed`),
  ]
}
