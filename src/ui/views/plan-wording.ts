// What a plan says differently for each kind of change, such as its headline and its question.

import { formatCluster } from '../../clusters/cluster.js'
import { summarizeUsers } from '../../common/hsm-user.js'
import { counted, formatDay, formatList } from '../../common/text.js'
import type { StartPlan } from '../../dr/start-plan.js'
import type { ChangeKindName, PlanSummary } from '../../rotation/change.js'

interface Wording {
  readonly headline: string
  readonly question: string
}

/** The parts of which a headline is made. */
interface Parts {
  /** Such as `CU:app_crypto`. */
  readonly users: string
  /** Such as `5 HSMs`. */
  readonly hsms: string
  /** Such as `eu-west-1 (2 HSMs)`. */
  readonly where: string
}

/** How the plan shows one kind of change. */
interface KindView {
  wording(plan: PlanSummary, parts: Parts): Wording
  /** Whether it has a row for each skipped Region. A failover skips even those that work. */
  readonly listsSkipped: boolean
  /** Whether it suggests `--pause-before` to a person who must stop applications by hand. */
  readonly offersPause: boolean
}

export const KIND_VIEWS: Record<ChangeKindName, KindView> = {
  rotate: { wording: rotationWording, listsSkipped: true, offersPause: true },
  admins: {
    wording: rotationWording,
    listsSkipped: true,
    offersPause: false,
  },
  repair: { wording: repairWording, listsSkipped: true, offersPause: false },
  rollback: {
    wording: rollbackWording,
    listsSkipped: true,
    offersPause: false,
  },
  failover: {
    wording: failoverWording,
    listsSkipped: false,
    offersPause: false,
  },
  failback: {
    wording: failbackWording,
    listsSkipped: true,
    offersPause: false,
  },
}

/** What a plan calls an interrupted change that it finishes. */
const INTERRUPTED: Record<NonNullable<PlanSummary['finishes']>, string> = {
  rotate: 'password change',
  rollback: 'rollback',
  repair: 'password change',
}

/** Says in one line what a plan would do. */
export function planHeadline(plan: PlanSummary): string {
  return plan.blocker === null ? wordingOf(plan).headline : "Can't change anything yet"
}

/** Says in one line what `--start` would do for a cluster. */
export function startHeadline({ cluster, creates, restores, backupAt }: StartPlan): string {
  const work = creates > 0 ? `create ${counted(creates, 'HSM')}, and set` : 'set'
  const backup = restores && backupAt ? ` from its backup of ${formatDay(backupAt)}` : ''
  return `Start ${formatCluster(cluster)}${backup}: ${work} the current password`
}

/**
 * Returns the one question that follows plans, or null if each of them has a blocker.
 * @param isForAll whether `--all` was given, so that even a single plan's question names its family
 */
export function questionAbout(
  plans: readonly PlanSummary[],
  starts: readonly StartPlan[] = [],
  isForAll = false,
): string | null {
  const possible = [...plans.filter(({ blocker }) => blocker === null), ...starts]
  if (possible.length === 0) return null
  const takesOver = plans.some((plan) => plan.blocker === null && plan.takesOver.length > 0)
  const [plan] = plans
  if (plan && !isForAll && plans.length + starts.length === 1) {
    if (takesOver) return 'Another run was interrupted, or is still going. Take over from it?'
    return plan.stages.length === 0 ? 'Continue?' : wordingOf(plan).question
  }
  const families = formatList([...new Set(possible.map(({ family }) => family))])
  const work = takesOver ? 'Take over from the other run, and carry' : 'Carry'
  return `${work} out ${possible.length > 1 ? 'these plans' : 'this plan'} for ${families}?`
}

function wordingOf(plan: PlanSummary): Wording {
  const regions = plan.stages.flat()
  const hsmIds = regions.flatMap(({ clusters }) => clusters).flatMap((cluster) => cluster.hsmIds)
  const hsms = counted(hsmIds.length, 'HSM')
  const where = `${formatList(regions.map(({ region }) => region))} (${hsms})`
  return KIND_VIEWS[plan.kind].wording(plan, { users: summarizeUsers(plan.users), hsms, where })
}

function rotationWording(_: PlanSummary, { users, hsms }: Parts): Wording {
  return {
    headline: `Change the password of ${users} on ${hsms}`,
    question: 'Change the password?',
  }
}

function rollbackWording(_: PlanSummary, { users, hsms }: Parts): Wording {
  return {
    headline: `Roll ${users} back to the previous password on ${hsms}`,
    question: 'Roll back?',
  }
}

function repairWording(plan: PlanSummary, parts: Parts): Wording {
  const { users, hsms } = parts
  if (plan.restartsAll) {
    const headline =
      finishing(plan, parts) ?? `Rehearse the hooks: restart the applications of ${users}`
    return { headline, question: 'Restart the applications?' }
  }
  return setting(
    plan,
    finishing(plan, parts) ?? `Repair ${users}: set the ${passwordOf(plan)} on ${hsms}`,
  )
}

function failoverWording(plan: PlanSummary, parts: Parts): Wording {
  if (plan.stages.length === 0)
    return setting(plan, 'Take over from the other run, and change no password')
  return setting(plan, finishing(plan, parts) ?? `Set the current password again in ${parts.where}`)
}

function failbackWording(plan: PlanSummary, { users, where }: Parts): Wording {
  const lead =
    plan.returning.length > 0 ? `Fail back to ${formatList(plan.returning)}` : 'Fail back'
  if (plan.stages.length === 0)
    return setting(plan, `${lead}, and change no password unless a login fails`)
  if (plan.stages.flat().every(({ clusters }) => clusters.length === 0)) {
    const cold = formatList(plan.stages.flat().map(({ region }) => region))
    const headline = `${lead}, and give the ${passwordOf(plan)} to the cold standby in ${cold}`
    return { headline, question: 'Fail back?' }
  }
  return setting(plan, `${lead}, and set the ${passwordOf(plan)} of ${users} in ${where}`)
}

function passwordOf({ password }: PlanSummary): string {
  return `${typeof password === 'object' ? password.name : 'current'} password`
}

/** Returns the headline of a plan that finishes an interrupted change, or null for any other. */
function finishing({ finishes }: PlanSummary, { where }: Parts): string | null {
  if (finishes === null) return null
  return `Finish the interrupted ${INTERRUPTED[finishes]} in ${where}`
}

/** Completes the wording of a change that sets a password which lockstep has already. */
function setting({ finishes }: PlanSummary, headline: string): Wording {
  return { headline, question: finishes ? 'Finish the change?' : 'Set the password?' }
}
