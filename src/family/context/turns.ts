// Lets families on the same clusters begin together, and take turns only for what another could notice.

import { settleAll, throwIfInterrupted } from '../../core/errors/errors.js'
import type { FamilyContext } from './family.js'

/**
 * Waits until this family has its clusters to itself, which then lasts until its work ends.
 * @returns false if it had them already. Otherwise other families may have changed the clusters.
 * @throws {LockstepError} `INTERRUPTED`
 */
export type WaitForTurn = () => Promise<boolean>

/**
 * Starts the work for all of these families at once. When each has ended or asked for its turn, those that have
 * asked go on one after the other, in the order of `items`.
 */
export async function runTakingTurns<Item extends { family: FamilyContext }>(
  items: readonly Item[],
  work: (item: Item, waitForTurn: WaitForTurn) => Promise<void>,
): Promise<void> {
  const runs = items.map((item) => {
    const { io } = item.family
    const asked = withResolver()
    const turn = withResolver()
    let hasTurn = items.length === 1
    const result = work(item, async () => {
      if (hasTurn) return false
      io.report({ type: 'turn-requested' })
      asked.resolve()
      await turn.promise
      hasTurn = true
      io.report({ type: 'turn-started' })
      throwIfInterrupted(io.signal)
      return true
    })
    return { result, ended: Promise.allSettled([result]), asked, turn }
  })
  await Promise.all(runs.map(({ ended, asked }) => Promise.race([ended, asked.promise])))
  for (const { turn, ended } of runs) {
    turn.resolve()
    await ended
  }
  await settleAll(runs.map(({ result }) => result))
}

/** Returns a promise with the function that resolves it, as `Promise.withResolvers` does from Node 22. */
function withResolver(): { promise: Promise<void>; resolve(): void } {
  let resolve = (): void => undefined
  const promise = new Promise<void>((resolvePromise) => {
    resolve = resolvePromise
  })
  return { promise, resolve }
}
