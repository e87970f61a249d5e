import type { World } from '../world/world.js'

/**
 * Returns the HSMs that refuse a password with which a run has logged in to their cluster, while
 * another HSM of that cluster accepts it. The run can't have seen those refusals.
 */
export function hsmsWithHiddenRefusal(world: World, pid: number): string[] {
  return hiddenRefusals(world, pid).map(({ hsmId }) => hsmId)
}

/** Returns each of `hsmsWithHiddenRefusal` with the user and the password that it refuses. */
export function hiddenRefusals(world: World, pid: number) {
  const logins = world.calls.matching({ pid, name: 'login', outcome: 'done' })
  return logins.flatMap(({ user, password, hsmIds = [] }) => {
    if (user === undefined || password === undefined) return []
    const refusing = hsmIds.filter((hsmId) => !world.hsms.accept(user, password, hsmId))
    return refusing.length < hsmIds.length
      ? refusing.map((hsmId) => ({ hsmId, user, password }))
      : []
  })
}
