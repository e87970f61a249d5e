import type { Hint } from '../common/errors.js'
import { findUser, formatUser } from '../common/hsm-user.js'
import { groupBy } from '../common/maps.js'
import { capabilitiesOf } from '../hsm/capabilities.js'
import { describeTotalLock, similarUsers } from '../hsm/listed-users.js'
import { overwriteHints, promptFlag } from '../regions/advice/choose-password.js'
import { suggestFix } from '../regions/advice/fix-user.js'
import { servedLogins } from '../regions/region.js'
import { loginFor } from '../regions/slots.js'
import type { GivenPasswordResult, RegionHealth } from './region-health.js'

/**
 * Adds a finding for each cluster that refused a `--current-password`, unless that is also the
 * applications' password, which `checkLogins` reports. The suggested fix depends on which HSMs
 * accepted the password, so this needs the results of all Regions.
 */
export async function checkGivenPasswords(checked: readonly RegionHealth[]): Promise<void> {
  const all = checked.flatMap((health) =>
    health.givenPasswords.map((result) => ({ ...result, health })),
  )
  for (const results of groupBy(all, ({ user }) => formatUser(user)).values()) {
    if (results.every(({ fault }) => fault === null)) continue
    const next = await suggestForGivenPassword(results[0].health, results)
    for (const { health, fault } of results)
      if (fault) health.findings.add('error', 'LOGIN_REFUSED', fault, next)
  }
}

async function suggestForGivenPassword(
  health: RegionHealth,
  results: readonly [GivenPasswordResult, ...GivenPasswordResult[]],
): Promise<Hint[]> {
  const { family, skip } = health
  const [{ user, utility }] = results
  const right = results.flatMap((result) => result.right)
  const wrong = results.flatMap((result) => result.wrong)
  if (right.length > 0) {
    const commandLine = family.commandLine.bind(family)
    const scope = { family, families: [family], skip, utility, commandLine }
    const fix = await suggestFix(scope, { user, right, wrong })
    if (wrong.length < right.length) return fix
    const { target } = capabilitiesOf(utility)
    return [
      `This password works on ${right.length} of ${right.length + wrong.length} ${target}s. Make sure that it's the one that your applications use, because the next step replaces the others' password for good.`,
      ...fix,
    ]
  }

  if (!wrong.some(({ users }) => findUser(users, user)))
    return [...similarUsers(user, wrong[0]?.users ?? []), 'Check "users" in lockstep.yaml.']
  if (health.region && loginFor([user], servedLogins(family.settings, health.region))) {
    return [
      "lockstep has another password than you gave, so yours may be outdated. To test lockstep's:",
      health.commandLine('check'),
    ]
  }
  const set = overwriteHints(family, user, skip)
  const lock = describeTotalLock(wrong, user)
  if (lock) return [lock, ...set]
  const retype = [
    'If you may have mistyped it, try again. A few failed logins lock a user:',
    health.commandLine('check', promptFlag(family, user)),
  ]
  // Put the likelier fix last. If several targets refuse, the password was probably mistyped. If
  // only one does, an HSM may be at fault: with CloudHSM CLI, one HSM makes its cluster refuse.
  return wrong.length > 1 ? [...set, ...retype] : [...retype, ...set]
}
