import { type Hint, LockstepError, throwIfInterrupted, waitForAll } from '../common/errors.js'
import { formatUser } from '../common/hsm-user.js'
import { type MistypedPassword, withSecondTry } from '../common/second-try.js'
import type { Secret } from '../common/secret.js'
import { Skip } from '../common/skip.js'
import { formatList } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import { readLogins } from '../family/given-passwords.js'
import { SessionPool } from '../hsm/session-pool.js'
import { failoverHints } from '../regions/advice/next-steps.js'
import { readAdminPasswords } from '../regions/logins/admin-state.js'
import { type RegionsByName, readableRegions, readRegions } from '../regions/region.js'
import { type Status, statusOf } from '../regions/status.js'
import { MAX_REASON_LENGTH } from '../state/document.js'
import type { ChangeRequest, ChangeResult } from './change.js'
import { type ConvergeResult, converge } from './converge.js'
import { expectedStages, outdatedSecrets, type Plan, planChange } from './plan/plan.js'
import { summarizePlan } from './plan/plan-summary.js'
import { procedureFor } from './procedures.js'
import type { GivenPasswords } from './steps/decide.js'

/**
 * Plans a change of passwords, asks for confirmation, and carries it out.
 * @param alreadyRead the Regions, if the caller has read them to decide on this change. If a state
 * has been written since, the run stops before it changes any HSM.
 * @throws {LockstepError} if it stops before anything has changed, or `IN_USE` if another run takes
 * over
 */
export async function runChange(
  family: OpenFamily,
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
    const { rules } = procedureFor(family)
    const plan = await planChange({
      family,
      rules,
      request: { ...request, skip },
      allRegions,
      sessions,
    })
    throwIfInterrupted(family.operator.signal)
    const isConfirmed = await request.confirm(await summarizePlan(plan))
    if (plan.obstacle) throw plan.obstacle
    if (!isConfirmed) {
      const nothing = { error: null, issues: [], working: [], stopped: [], undone: [] }
      return { outcome: 'declined', ...nothing, status: statusOf(family, allRegions, skip) }
    }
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
  return runChange(family, { ...request, asksForCurrent: false })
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
    if (family.settings.alternate && given.current.length < plan.currentSources.length) return null
    // `--retry` allows only one more try. The admin logs in last, so if the admin's password was
    // mistyped, the users' refused passwords have had that try already.
    const retry = plan.request.retry && typo?.code !== 'ADMIN_REFUSED'
    return converge({ ...plan, request: { ...plan.request, retry } }, given)
  })
}

function resultOf(plan: Plan, ending: ConvergeResult): ChangeResult {
  const { family, request, allRegions } = plan
  const { error, issues, stopped, undone, unreleased } = ending
  // If another run has taken over, this run's copy of the state is outdated, and its operator
  // shouldn't be told to resume. But a stage that has failed and is still stopped matters more.
  const errors = stopped.length > 0 ? [error] : [error, ...unreleased.values()]
  const takeover = errors.find((one) => one?.code === 'IN_USE')
  if (takeover) throw takeover.withHints('To see how far it is:', family.commandLine('status'))

  const silent = new Map([...unreleased].filter(([, { code }]) => code === 'AWS_UNREACHABLE'))
  const status = statusOf(family, new Map([...allRegions, ...silent]), request.skip)
  // A failback may have left Regions pending, changing or behind.
  const isUnfinished = ['pending', 'changing', 'behind'].includes(status.state)
  const isPartial = request.skip.names.length > 0 || issues.length > 0 || isUnfinished
  const outcome = isPartial ? 'partial' : 'done'
  return {
    outcome: error ? 'paused' : outcome,
    error,
    issues,
    working: ending.working.filter((name) => !silent.has(name)),
    stopped,
    undone,
    status:
      error && silent.size === 0 ? { ...status, next: afterPause(plan, ending, status) } : status,
  }
}

/** Returns what to do after a pause, with what the run knows beyond the state. */
function afterPause(plan: Plan, ending: ConvergeResult, status: Status): Hint[] {
  const { family, request, rules } = plan
  // `rotate resume` wouldn't run the hooks in the remaining Regions.
  if (request.restart) return repeatHints(plan, ending, 'rehearse', 'repair', ['--restart'])
  // `rotate resume` would also stop the Regions that have the traffic.
  if (request.isFailback) {
    const to = (request.only ?? []).map((region) => `--to ${region}`)
    return repeatHints(plan, ending, 'fail back', 'dr failback', to)
  }
  const failover = rules.hasApplications ? failoverHints(family, ending.silent) : []
  // If only the last logins have failed, the state shows nothing left to do.
  const check = ['To see whether every Region works:', family.commandLine('check')]
  return [...failover, ...(status.next.length > 0 ? status.next : check)]
}

/**
 * Returns the hints for running a paused command again. It may stop Regions that work, so it has to
 * wait for the skipped ones. Meanwhile, a failover can start a Region that has stayed stopped.
 */
function repeatHints(
  { family, request: { skip } }: Plan,
  { stopped, silent }: ConvergeResult,
  verb: string,
  command: string,
  flags: readonly string[],
): Hint[] {
  const andBack = skip.regions.length > 0 ? ` and can use ${formatList(skip.regions)}` : ''
  return [
    ...(silent.length > 0 ? failoverHints(family, [...skip.regions, ...silent]) : []),
    ...(stopped.length > 0 ? failoverHints(family, skip.regions) : []),
    `After you have fixed the cause${andBack}, ${verb} again:`,
    family.commandLine(command, ...flags, ...new Skip([], skip.hsms).flags),
  ]
}

/** Asks again for the mistyped password: the users' current one, or else the admin's. */
async function askAgain(
  plan: Plan,
  { current, next }: GivenPasswords,
  typo: MistypedPassword,
): Promise<GivenPasswords> {
  // The admin may still be logged in on some clusters.
  await plan.sessions.close()
  if (typo.code === 'LOGIN_REFUSED') return readPasswords(plan, { next })
  plan.family.adminPasswords.forget()
  const tried = current.map((login) => ({ ...login, isTyped: false }))
  return readPasswords(plan, { current: tried, next })
}

/**
 * Reads the admins' passwords and the users' given ones, prompting if needed. This happens before
 * the leases are taken, so that a person who walks away from a prompt blocks no other run.
 * @param known the passwords that needn't be read again
 */
async function readPasswords(
  plan: Plan,
  known: Partial<GivenPasswords> = {},
): Promise<GivenPasswords> {
  const { family, regions } = plan
  const region = regions[0]?.region.name
  const adminPasswords: Secret[] = []
  const changed = expectedStages(plan).flat()
  for (const { cluster, adminState } of changed.flatMap(({ listings }) => listings))
    adminPasswords.push(...(await readAdminPasswords(family, cluster, adminState)))
  const current =
    known.current ?? (await readLogins(family, plan.currentSources, 'current', region))
  const next = known.next ?? (await readLogins(family, plan.newSources, 'new', region))

  // The prompts follow each other, so it's easy to type the admin's password for a user. The state
  // would then keep that password, even if it's refused.
  const mistaken = [...current, ...next].find(({ password }) =>
    adminPasswords.some((admin) => admin.equals(password)),
  )
  if (mistaken) {
    throw new LockstepError(
      'PASSWORD_UNUSABLE',
      `you gave the admin's password for ${formatUser(mistaken.user)}`,
      [
        "lockstep doesn't store an admin's password with a user's. If the two really have the same password, rotate without giving the current one.",
      ],
    )
  }
  return { current, next }
}
