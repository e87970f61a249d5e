// Lets families on the same clusters begin together, and take turns only for what another could notice.

import { settleAll, throwIfInterrupted } from '../../core/errors/errors.js'
import type { FamilyContext } from './family.js'

/**
 * Waits until this family has its clusters to itself, which then lasts until its work ends.
 * @returns false if it had them already. Otherwise other families may have changed the clusters.
 * @throws {LockstepError} `INTERRUPTED`
 */
export type WaitForTurn = () => Promise<boolean>

/** The work for one family, once it has started. */
interface StartedWork {
  readonly result: Promise<void>
  readonly ended: Promise<unknown>
  /** Resolves when the work has ended, or asks for its turn. */
  readonly idle: Promise<unknown>
  hasAsked(): boolean
  giveTurn(): void
}

/**
 * Keeps up to `size` of these families at work. When one asks for its turn, no further one starts until
 * those at work have ended. If `work` throws, no further one starts at all.
 */
export async function runTakingTurns<Item extends { family: FamilyContext }>(
  items: readonly Item[],
  size: number,
  work: (item: Item, waitForTurn: WaitForTurn) => Promise<void>,
): Promise<void> {
  const isAlone = size === 1 || items.length === 1
  const active = new Set<StartedWork>()
  let hasThrown = false
  for (const item of items) {
    if (hasThrown) break
    const started = start(item.family, isAlone, (waitForTurn) => work(item, waitForTurn))
    active.add(started)
    started.result.then(
      () => active.delete(started),
      () => {
        hasThrown = true
      },
    )
    if (active.size < size) continue
    await Promise.race([...active].map(({ idle }) => idle))
    if ([...active].some(({ hasAsked }) => hasAsked())) await giveTurns([...active])
  }
  await giveTurns([...active])
  await settleAll([...active].map(({ result }) => result))
}

/** Waits until each family has ended or asked for its turn. Those that have asked then go on in order. */
async function giveTurns(works: readonly StartedWork[]): Promise<void> {
  await Promise.all(works.map(({ idle }) => idle))
  for (const { giveTurn, ended } of works) {
    giveTurn()
    await ended
  }
}

function start(
  { io }: FamilyContext,
  isAlone: boolean,
  work: (waitForTurn: WaitForTurn) => Promise<void>,
): StartedWork {
  const asked = withResolver()
  const turn = withResolver()
  let hasAsked = false
  let hasTurn = isAlone
  const result = work(async () => {
    if (hasTurn) return false
    hasAsked = true
    io.report({ type: 'turn-requested' })
    asked.resolve()
    await turn.promise
    hasTurn = true
    io.report({ type: 'turn-started' })
    throwIfInterrupted(io.signal)
    return true
  })
  const ended = Promise.allSettled([result])
  const idle = Promise.race([ended, asked.promise])
  return { result, ended, idle, hasAsked: () => hasAsked, giveTurn: turn.resolve }
}

/** Returns a promise with the function that resolves it, as `Promise.withResolvers` does from Node 22. */
function withResolver(): { promise: Promise<void>; resolve(): void } {
  let resolve = (): void => undefined
  const promise = new Promise<void>((resolvePromise) => {
    resolve = resolvePromise
  })
  return { promise, resolve }
}
