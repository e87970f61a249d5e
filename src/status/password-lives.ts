// Works out from a family's decisions for how long each of its passwords has worked.

import type { Decision } from '../family/state/document.js'
import {
  FIRST_ADOPTION_TIME,
  generationById,
  type History,
  storedSince,
} from '../family/state/history.js'
import type { RunEntry } from './run-entries.js'

/** The time during which a generation's password may have worked on an HSM. Times are UTC, ISO 8601. */
export interface PasswordLife {
  /** Null if nothing is known of the password. */
  readonly from: string | null
  /** Whether the password was new at `from`. If not, it may be older. */
  readonly isAgeKnown: boolean
  /** Null while it may still work. */
  until: string | null
  /** Tells two alternating users apart. It's false for any other family. */
  readonly isSecondUser: boolean
}

/**
 * Returns the life of each password, including those that lockstep has replaced without knowing them.
 * A password lives until another one of its user has reached every Region, and a rollback revives it.
 * @param runs the family's runs, which show when its users have taken turns
 */
export function listPasswordLives(
  history: History,
  runs: readonly RunEntry[],
  alternate: boolean,
): PasswordLife[] {
  const lives: PasswordLife[] = []
  const byGeneration = new Map<string | undefined, PasswordLife>()
  const users = alternate ? [false, true] : [false]
  let haveTurnsBegun = false
  for (const decision of history.decisions) {
    if (!byGeneration.has(decision.generation)) beginLife(decision)
    const chosen = byGeneration.get(decision.generation)
    for (const life of lives.filter(({ isSecondUser }) => isSecondUser === chosen?.isSecondUser))
      life.until = life === chosen ? null : (life.until ?? decision.endedAt ?? null)
  }
  return lives

  function beginLife(decision: Decision): void {
    const previous = byGeneration.get(decision.previous)
    const { isSecondUser = false } = previous ?? lives.at(-1) ?? {}
    // A family may have begun or ceased to alternate at any time, so today's setting isn't enough.
    const isForAnotherUser = changesUser(history, runs, decision)
    const isTurn = alternate && (isForAnotherUser ?? (haveTurnsBegun && decision.kind === 'rotate'))
    haveTurnsBegun ||= isTurn
    const replacesUnknown = previous === undefined || (isForAnotherUser && !isTurn)
    if (replacesUnknown) lives.push(...users.map(unknownLife))
    const life = {
      from: storedAt(history, decision),
      isAgeKnown: decision.kind === 'rotate',
      until: null,
      isSecondUser: isTurn ? !isSecondUser : isSecondUser,
    }
    lives.push(life)
    byGeneration.set(decision.generation, life)
  }
}

/**
 * Tells whether a decision sets the password of a user that the generation before it lacks. A state
 * keeps only its last few generations. After that, a rotation that has stopped no applications must
 * have moved them to another user.
 * @returns undefined if nothing shows it
 */
function changesUser(
  history: History,
  runs: readonly RunEntry[],
  { previous, generation }: Decision,
): boolean | undefined {
  const [before, after] = [previous, generation].map((id) => generationById(history, id)?.passwords)
  if (before && after) return Object.keys(after).some((user) => !(user in before))
  const run = runs.find((entry) => entry.kind === 'rotate' && entry.generation === generation)
  const hasStoppedNothing = run?.host && run.result === 'done' && run.stops.length === 0
  return hasStoppedNothing ? true : undefined
}

/** Returns when the password of a decision was stored, even if its generation is no longer kept. */
function storedAt(history: History, { generation, at, endedAt }: Decision): string | null {
  const kept = generationById(history, generation)
  if (kept) return storedSince(kept)
  // A first adoption has no real time. It has ended by itself, or belongs to the rotation after it.
  return at === FIRST_ADOPTION_TIME ? (endedAt ?? history.decisions[1]?.at ?? null) : at
}

function unknownLife(isSecondUser: boolean): PasswordLife {
  return { from: null, isAgeKnown: false, until: null, isSecondUser }
}
