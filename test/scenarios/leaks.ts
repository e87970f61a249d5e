import type { Call } from '../world/calls.js'
import { isAdminName, STATE } from '../world/layout.js'
import type { World } from '../world/world.js'

/** Says where a password that was sent to an HSM has leaked, or returns null (promise 7). */
export function findLeak(
  { calls, cloud, processes, plans, settings }: World,
  runs: unknown = [],
): string | null {
  const shown = [plans, runs, processes.map(({ events, end }) => [events, end])]
  if (hasPasswordOf(calls.all, shown))
    return 'a plan, an event, an error, a notification or the history has a password'
  const adminCalls = calls.all.filter(({ user }) => isAdminName(user))
  const states = settings.regions.map((region) => cloud.versionsOf(region, STATE))
  return hasPasswordOf(adminCalls, states) ? "the users' state has had an admin's password" : null
}

function hasPasswordOf(calls: readonly Call[], value: unknown): boolean {
  const text = JSON.stringify(value)
  const passwords = new Set(calls.flatMap(({ password }) => password?.reveal() ?? []))
  return [...passwords].some((password) => text.includes(password))
}
