import { nextStep } from '../advice/next-step.js'
import { LockstepError, throwIfInterrupted, waitForAll } from '../common/errors.js'
import { withSecondTry } from '../common/second-try.js'
import { Skip } from '../common/skip.js'
import type { OpenFamily } from '../family/family.js'
import { SessionPool } from '../hsm/session-pool.js'
import { type RegionsByName, readableRegions, readRegions } from '../regions/region.js'
import { describeFamily, regionsWhere } from '../regions/status.js'
import { MAX_REASON_LENGTH } from '../state/document.js'
import type { ChangeRequest, ChangeResult } from './change.js'
import type { ChangeKind } from './change-kind.js'
import { type ConvergeResult, converge } from './converge.js'
import { expectedStages, outdatedSecrets, type Plan, planChange } from './plan/plan.js'
import { summarizePlan } from './plan/plan-summary.js'
import { askAgain, readPasswords } from './read-passwords.js'
import type { GivenPasswords } from './situation.js'

/**
 * Plans a change of passwords, asks for confirmation, and carries it out.
 * @param alreadyRead the Regions, if the caller has read them to decide on this change. If a state
 * has been written since, the run stops before it changes any HSM.
 * @throws {LockstepError} if it stops before anything has changed, or `IN_USE` if another run takes
 * over
 */
export async function runChange(
  family: OpenFamily,
  kind: ChangeKind,
  request: ChangeRequest,
  alreadyRead?: RegionsByName,
): Promise<ChangeResult> {
  const { skip = Skip.NOTHING, reason = '' } = request
  if (reason.length > MAX_REASON_LENGTH)
    throw new LockstepError('USAGE', `--reason has more than ${MAX_REASON_LENGTH} characters`)

  const allRegions = alreadyRead ?? (await readRegions(family, skip))
  const client = await family.openClient(
    readableRegions(allRegions).flatMap(({ clusters }) => clusters),
  )
  const sessions = new SessionPool(client, family.operator)
  try {
    const plan = await planChange({
      family,
      kind,
      request: { ...request, skip },
      allRegions,
      sessions,
    })
    throwIfInterrupted(family.operator.signal)
    const summary = await summarizePlan(plan)
    const isConfirmed = await request.confirm(summary)
    if (plan.blocker) throw plan.blocker
    if (request.dryRun) return { outcome: 'planned', plan: summary, ...unchanged(plan) }
    if (!isConfirmed) return { outcome: 'declined', ...unchanged(plan) }

    // Testing that a secret is writable sends a real put, and some deployments react to every put.
    // So the test comes only after the plan was confirmed.
    const secrets = expectedStages(plan).flat().flatMap(outdatedSecrets)
    const first = readPasswords(plan)
    await waitForAll<unknown>([...secrets.map((secret) => secret.requireWritable()), first])
    const ending = await convergeWithSecondTry(plan, await first)
    if (ending !== null) return resultOf(plan, ending)
  } finally {
    await sessions.close()
  }
  return runChange(family, kind, { ...request, asksForCurrent: false })
}

/**
 * Carries out a plan, and asks again for a password that was mistyped.
 * @returns null if, with `alternate`, a person left the prompt for the current password empty. The
 * rotation is then for the other user, so the caller must plan again.
 */
function convergeWithSecondTry(plan: Plan, first: GivenPasswords): Promise<ConvergeResult | null> {
  const { family } = plan
  let given = first
  return withSecondTry(family.operator, async (typo) => {
    if (typo !== null) given = await askAgain(plan, given, typo)
    if (family.settings.alternate && given.current.length < plan.sources.current.length) return null
    // `--retry` allows only one more try. The admin logs in last, so if the admin's password was
    // mistyped, the users' refused passwords have had that try already.
    const retry = plan.request.retry && typo?.code !== 'ADMIN_REFUSED'
    return converge({ ...plan, request: { ...plan.request, retry } }, given)
  })
}

function unchanged(plan: Plan): Omit<ChangeResult, 'outcome'> {
  const { family, allRegions, request } = plan
  const status = describeFamily(family, allRegions)
  const next = nextStep(family, allRegions, request.skip)
  return { error: null, issues: [], working: [], stopped: [], undone: [], status, next }
}

function resultOf(plan: Plan, ending: ConvergeResult): ChangeResult {
  const { family, request, allRegions } = plan
  const { error, issues, stopped, undone, unreleased, seen } = ending
  // If another run has taken over, this run's copy of the state is outdated, and its operator
  // shouldn't be told to resume. But a stage that has failed and is still stopped matters more.
  const errors = stopped.length > 0 ? [error] : [error, ...unreleased.values()]
  const takeover = errors.find((one) => one?.code === 'IN_USE')
  if (takeover)
    throw takeover.withRemedy({
      instruction: 'To see how far it is:',
      command: family.command('status'),
    })

  const unreachable = new Map([...unreleased].filter(([, { code }]) => code === 'AWS_UNREACHABLE'))
  const regions = new Map([...allRegions, ...unreachable])
  const status = describeFamily(family, regions, request.skip, seen)
  const next = nextStep(family, regions, request.skip, {
    seen,
    remedy: issues[0]?.remedy ?? null,
    ...(error === null ? { change: 'ended' } : { change: 'paused', toRepeat: plan.kind.toRepeat }),
  })
  // A failback may have left Regions pending, changing or behind.
  const isUnfinished = ['pending', 'changing', 'behind'].includes(status.state)
  const isPartial = request.skip.names.length > 0 || issues.length > 0 || isUnfinished
  const outcome = isPartial ? 'partial' : 'done'
  return {
    outcome: error ? 'paused' : outcome,
    error,
    issues,
    working: regionsWhere(status, (condition) => condition === 'works'),
    stopped,
    undone,
    status,
    next,
  }
}
