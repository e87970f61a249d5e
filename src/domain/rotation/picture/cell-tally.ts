import type { UserKey } from '../../hsm-user.js'
import type { HsmId } from '../../ids.js'
import type { Intent, JournalEntry } from '../journal-entry.js'
import type { RotationLedger } from '../ledger.js'

/** Lines of a journal that leave every cell as it was; the first one is where counting begins. */
const OF_NO_CELL: readonly JournalEntry['event']['type'][] = [
  ...([
    'started',
    'unanswered',
    'stage-completed',
    'paused',
    'finished',
    'packet',
    'store',
    'copies',
    'propagation',
  ] as const),
  ...(['aws', 'utility-ended', 'applications-told', 'officer-login'] as const),
]

interface Touched {
  readonly users?: readonly UserKey[]
  readonly hsmIds: readonly HsmId[]
}

/**
 * How many cells are where the rotation takes them, kept up line by line: who wants to know it at every moment must not look at
 * all of them each time.
 */
export class CellTally {
  readonly #ledger: RotationLedger
  /** Users that are there, by HSM. */
  readonly #there = new Map<HsmId, Set<UserKey>>()
  /** What was asked and is not answered yet, by the number of its line. */
  readonly #asked = new Map<number, Pick<Intent, 'user' | 'hsmIds'>>()
  #done = 0
  #total = 0

  constructor(ledger: RotationLedger) {
    this.#ledger = ledger
    this.#count()
  }

  get done(): number {
    return this.#done
  }

  get total(): number {
    return this.#total
  }

  /** What the cells are to hold in the end. */
  get wanted(): 'new' | 'old' {
    return this.#ledger.meansBack ? 'old' : 'new'
  }

  /** Users that are there on each of these HSMs. */
  on(hsmIds: readonly HsmId[]): number {
    return Math.min(...hsmIds.map((hsmId) => this.#there.get(hsmId)?.size ?? 0))
  }

  /** Follows a line that its ledger has followed. */
  take({ seq, event }: JournalEntry): void {
    if (event.type === 'intent') this.#asked.set(seq, event.intent)
    if (OF_NO_CELL.includes(event.type)) return
    const touched = this.#touchedBy(event)
    if (touched === null) this.#count()
    else this.#look(touched.users ?? this.#ledger.plan.users.map(({ key }) => key), touched.hsmIds)
    if (event.type === 'answer') this.#asked.delete(event.to)
  }

  /** Cells that may be other ones now; of all users where none are named, and null where it may be any. */
  #touchedBy(event: JournalEntry['event']): Touched | null {
    switch (event.type) {
      case 'intent':
        return { users: [event.intent.user], hsmIds: event.intent.hsmIds }
      case 'answer': {
        const asked = this.#asked.get(event.to)
        // Of an earlier invocation, which is not looked at any more.
        return asked === undefined ? null : { users: [asked.user], hsmIds: asked.hsmIds }
      }
      case 'login':
      case 'not-asked':
        return { users: [event.user], hsmIds: event.hsmIds }
      case 'listed':
        return { hsmIds: event.hsms.map(({ hsmId }) => hsmId) }
      case 'unreachable':
        return { hsmIds: [event.hsmId] }
      case 'serials':
        return { hsmIds: event.seen.hsmIds }
      default:
        return null
    }
  }

  #look(users: readonly UserKey[], hsmIds: readonly HsmId[]): void {
    for (const hsmId of hsmIds) {
      const there = this.#there.get(hsmId)
      // One that is no part of it, or is none any more.
      if (there === undefined) continue
      for (const user of users) {
        const before = there.size
        if (this.#ledger.cell(user, hsmId).state === this.wanted) there.add(user)
        else there.delete(user)
        this.#done += there.size - before
      }
    }
  }

  #count(): void {
    this.#there.clear()
    this.#done = 0
    this.#total = 0
    this.#ledger.hasCell((user, hsmId) => {
      const there = this.#there.get(hsmId) ?? new Set()
      this.#there.set(hsmId, there)
      this.#total += 1
      if (this.#ledger.cell(user, hsmId).state !== this.wanted) return false
      there.add(user)
      this.#done += 1
      return false
    })
  }
}
