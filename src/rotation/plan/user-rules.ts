import { LockstepError, Message } from '../../common/errors.js'
import { formatUser, sameUser } from '../../common/hsm-user.js'
import { asksForPassphrase } from '../../family/settings.js'
import { requireListed } from '../../hsm/listed-users.js'
import { historyOf, type Region, readableRegions, servedLogins } from '../../regions/region.js'
import { emptySlots } from '../../regions/slots.js'
import { hasUser, isKnown } from '../../state/history.js'
import {
  requireNoSplit,
  requireNotSetByHand,
  requireRepairable,
  requireRollbackTarget,
  usersInUse,
} from './choose-passwords.js'
import type { ChangeRules, Plan } from './plan.js'

type Draft = Omit<Plan, 'obstacle'>

/** The rules for changing the passwords that applications use. */
export const USER_RULES: ChangeRules = {
  hasApplications: true,
  finishesByRepeating: false,
  copiesUsers: true,
  keepsAllGenerations: false,
  maySkip: true,
  requireReady,
  notesOnRollback,
}

function requireReady(plan: Draft): void {
  const { family, request, current, standIns } = plan
  const regions = plan.regions.map(({ region }) => region)
  const history = historyOf(regions)
  requireUsableHook(plan)
  if (request.action === 'rollback') {
    requireRollbackTarget(family, history)
    requireNotSetByHand(plan, regions, plan.expected, [])
  }
  if (request.action === 'rotate') requireOneServedUser(plan, regions)
  if (request.action === 'repair') {
    requireRepairable(family, current)
    requireNotSetByHand(plan, regions, current, standIns)
    requireNoSplit(plan, plan.regions)
  }

  // A user that lockstep has no password for must exist on the HSMs already. Other missing users
  // are created: those with a stored password, and the standby user of `alternate`.
  const listings = plan.regions.flatMap((planned) => planned.listings)
  for (const user of usersInUse(family.settings, current)) {
    if (!hasUser(history, user)) requireListed(listings, user)
  }
}

/**
 * Throws if `after-change` is missing for `--restart`, or can't work. Otherwise that would show
 * only after the applications were stopped.
 */
function requireUsableHook({ family: { settings }, request }: Draft): void {
  const hook = settings.hooks['after-change']
  if (request.restart && hook === undefined) {
    throw new LockstepError('USAGE', `--restart needs after-change, which ${settings.name} lacks`, [
      'docs/applications.md has hooks for the usual kinds of application.',
    ])
  }
  if (hook?.includes('password get') && asksForPassphrase(settings)) {
    throw new LockstepError(
      'USAGE',
      `"password get" in after-change can't ask for the state's passphrase`,
      ['In lockstep.yaml, set state-key to env:NAME, file:PATH or command:CMD.'],
    )
  }
}

/**
 * With `alternate`, throws unless all Regions' applications have the same user. The new password is
 * for the other user, which no application may be using.
 */
function requireOneServedUser({ family, request }: Draft, regions: readonly Region[]): void {
  if (!family.settings.alternate) return
  const served = regions.flatMap((region) =>
    servedLogins(family.settings, region).map(({ user }) => ({ user, region: region.name })),
  )
  const [first] = served
  const other = served.find(({ user }) => first && !sameUser(user, first.user))
  if (first === undefined || other === undefined) return
  throw new LockstepError(
    'UNFINISHED_CHANGE',
    new Message(
      `the Regions' applications have different users`,
      `${first.region} has ${formatUser(first.user)}, and ${other.region} has ${formatUser(other.user)}. A new password for either one would stop applications.`,
    ),
    ['First give all Regions the same user:', family.repairCommand(request.skip)],
  )
}

function notesOnRollback({
  family: { settings },
  request,
  allRegions,
  current,
  currentSources,
}: Plan): string[] {
  if (request.action !== 'rotate') return []
  if (emptySlots(settings, current).length > 0)
    return [
      "You won't be able to roll back, because lockstep doesn't know the current password. To give it, add --current-password.",
    ]
  if (currentSources.some(({ mayBeEmpty }) => mayBeEmpty))
    return ["lockstep will ask for the current password. Without it, you can't roll back."]
  const history = historyOf(readableRegions(allRegions))
  if (current.every((login) => isKnown(history, login))) return []
  return ['lockstep tests the current password, and keeps it so that you can roll back.']
}
