// The change that `dr failback` makes: a repair of the Regions that have returned, and of those
// that are cold or down. Any other Region may have all the traffic, and is left alone even if it's
// behind. The exception is a family without stages, whose Regions must all have the same password.
//
// With `--no-keys`, it doesn't even contact the HSMs of a Region that it leaves alone. So a host in
// the returning Region can fail back without a route to the others.

import { LockstepError } from '../../core/errors/errors.js'
import type { RegionName } from '../../core/ids.js'
import { formatCommand } from '../../core/steps/command.js'
import { NO_GLOBAL_FLAGS } from '../../core/steps/global-flags.js'
import { joinSteps, type Step } from '../../core/steps/step.js'
import { CONDITIONS } from '../../family/regions/condition.js'
import { outageOf } from '../../family/regions/region.js'
import { isUpToDate } from '../../family/regions/status.js'
import type { Outage } from '../../family/state/document.js'
import { desiredGeneration } from '../../family/state/history.js'
import { isSameOutage } from '../../family/state/outages.js'
import type { FailbackAction } from '../../next-step/advice.js'
import { toStep } from '../../next-step/to-step.js'
import { type RepairOptions, repairKind } from '../../rotation/kinds/repair.js'
import {
  type ChangeContext,
  conditionInChange,
  type DesiredPasswords,
  type RegionWithUsers,
  storedHistory,
  wasContacted,
} from '../../rotation/model/change-context.js'
import type { ChangeKind } from '../../rotation/model/change-kind.js'
import { failoverStepIfLost, familyNextStep } from '../../rotation/model/remedies.js'
import { hasStages, lacksWorkingLogin } from '../../rotation/plan/stages.js'
import { adviceAfterFailback } from './after-failback.js'
import type { FailbackRejoin } from './rejoin.js'

interface FailbackOptions extends RepairOptions {
  /** The outage that `rejoin` ends. */
  readonly outage: Outage
  readonly rejoin: FailbackRejoin
  /** The action with which a step repeats this failback. */
  readonly action: FailbackAction
}

/** Returns the kind of change that ends one outage. */
export function failbackKind(options: FailbackOptions): ChangeKind {
  const { outage, rejoin, action } = options
  const repair = repairKind(options)
  return {
    ...repair,
    name: 'failback',
    requireReady(context, given) {
      // With `--all`, a family is read again when its turn comes.
      if (!isSameOutage(outage, outageOf(context.regions.map(({ region }) => region))))
        throw new LockstepError(
          'IN_USE',
          'another run has just failed over or back',
          familyNextStep(context),
        )
      repair.requireReady(context, given)
    },
    choosePasswords(context, given, confirmed) {
      const desiredPasswords = repair.choosePasswords(context, given, confirmed)
      if (rejoin.copiesKeys) return desiredPasswords
      // A Region without a password to set isn't contacted. The run chooses the passwords again, and
      // then keeps every Region that its plan has contacted.
      const byRegion = new Map(desiredPasswords.byRegion)
      for (const listed of context.regions.filter(hasUncontactedHsms)) {
        if (isNeededOnlyForKeys(context, listed, desiredPasswords, options))
          byRegion.delete(listed.region.name)
      }
      return { ...desiredPasswords, byRegion }
    },
    notes: ({ regions }) =>
      regions
        .filter(hasUncontactedHsms)
        .map(({ region }) => ({ type: 'unchecked-region', region: region.name })),
    needsNoChange: (context, listed, desiredPasswords) =>
      needsNoChange(context, listed, desiredPasswords, options),
    remedyForUnusableRegion(context, unusable) {
      const { name, mayBeLost } = unusable
      if (!mayBeLost || !rejoin.returning.includes(name))
        return failoverStepIfLost(context, unusable)
      const otherRegions = context.regions.filter(({ region }) => region.name !== name)
      return familyNextStep({ ...context, regions: otherRegions })
    },
    remedyForMissingRoute: (context, listed, desiredPasswords, ifDown) => {
      const { name } = listed.region
      if (rejoin.returning.includes(name)) return stepOnAnotherHost(context, name, ifDown)
      if (!isNeededOnlyForKeys(context, listed, desiredPasswords, options)) return null
      return joinSteps(stepWithoutKeys(context, name, action), ifDown)
    },
    chooseAdvice: (inputs, result) =>
      adviceAfterFailback({ ...inputs, except: rejoin.knownExcept }, result),
    // `rotate resume` would leave the returning Regions out, and stop those that have the traffic.
    rerunAfterPause: { kind: 'failback', action },
    rejoin,
  }
}

/**
 * Tells whether a failback leaves a Region's password as it is. A returning or cold Region must be
 * up to date for that. Any other Region may have the traffic, so with stages it is changed only if
 * it is down or has never published a password.
 */
function needsNoChange(
  context: ChangeContext,
  listed: RegionWithUsers,
  desiredPasswords: DesiredPasswords,
  { rejoin, currentPasswords = [] }: FailbackOptions,
): boolean {
  const { family } = context
  const { region, clusters } = listed
  // Go by the stored history, so that a family that was never rotated counts as up to date. Only
  // with `--current-password` does the password that this run would adopt count too.
  const history = currentPasswords.length > 0 ? desiredPasswords.history : storedHistory(context)
  if (lacksWorkingLogin(context, listed)) return false
  const { needsRepair } = CONDITIONS[conditionInChange(context, listed)]
  if (clusters.length === 0 || rejoin.returning.includes(region.name))
    return isUpToDate(family, region, history) && !needsRepair
  // Without stages, all Regions may get their password from one place, so they must have the same.
  const desired = desiredGeneration(history)?.id ?? null
  return hasStages(family.settings) || region.state.document.lastPublished === desired
}

/** Tells whether a Region has HSMs that the plan hasn't contacted. */
export function hasUncontactedHsms(listed: RegionWithUsers): boolean {
  return listed.clusters.length > 0 && !wasContacted(listed)
}

/**
 * Tells whether a failback without keys can do without a Region's HSMs: the Region wasn't lost, keeps
 * its password, and has a state that shows nothing wrong with its logins.
 */
function isNeededOnlyForKeys(
  context: ChangeContext,
  listed: RegionWithUsers,
  desiredPasswords: DesiredPasswords,
  options: FailbackOptions,
): boolean {
  return (
    !options.rejoin.returning.includes(listed.region.name) &&
    needsNoChange(context, listed, desiredPasswords, options) &&
    !CONDITIONS[conditionInChange(context, listed)].needsRepair
  )
}

/**
 * Suggests a host that reaches a returning Region. If `ifDown` is only to fail back later, one
 * instruction serves for both.
 */
function stepOnAnotherHost(
  { family, request }: ChangeContext,
  name: RegionName,
  ifDown: Step | null,
): Step | null {
  const sentence = `Before applications start in ${name}, fail back on a host that reaches its HSMs, and take any --out file along`
  const failback = family.command('dr failback', { skip: request.skip.flagValues })
  const isSame =
    ifDown?.command &&
    formatCommand(ifDown.command, NO_GLOBAL_FLAGS) === formatCommand(failback, NO_GLOBAL_FLAGS)
  return isSame
    ? { ...ifDown, instruction: `${sentence}:` }
    : joinSteps({ instruction: `${sentence}.` }, ifDown)
}

/** Suggests `--no-keys`, with which the failback needs no route to this Region. */
function stepWithoutKeys(
  { family }: ChangeContext,
  name: RegionName,
  failback: FailbackAction,
): Step {
  const action = { ...failback, withoutKeys: true, onlyThisFamily: true }
  return toStep({ action, reason: { type: 'if-no-route', names: [name] } }, family)
}
