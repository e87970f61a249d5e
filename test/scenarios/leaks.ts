import type { Call } from '../world/calls.js'
import { isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'

/** Promise 7: says where a password that was sent to an HSM has turned up, or returns null. */
export function findLeak({ calls, cloud, processes, plans, settings }: World): string | null {
  const shown = [plans, processes.map(({ events, end }) => [events, end])]
  if (hasPasswordOf(calls.all, shown))
    return 'a plan, an event, an error or a notification has a password'
  const ofAdmins = calls.all.filter(({ user }) => isAdminName(user))
  const states = settings.regions.map((region) => cloud.versionsOf(region, STATE))
  return hasPasswordOf(ofAdmins, states) ? "the users' state has had an admin's password" : null
}

function hasPasswordOf(calls: readonly Call[], value: unknown): boolean {
  const text = JSON.stringify(value)
  const passwords = new Set(calls.flatMap(({ password }) => password?.reveal() ?? []))
  return [...passwords].some((password) => text.includes(password))
}
