import type { State } from './state.js'

/** The states that a search has found. It keeps only hashes: the states need too much memory. */
export class Seen {
  /** By hash: what was left each time that the state was found. */
  readonly #budgets = new Map<number, Pick<State, 'faults' | 'commands'>[]>()

  /**
   * Returns false if the state is known with at least as many faults and commands left. Whatever
   * can follow it can also follow that one.
   */
  add(state: State): boolean {
    const { faults, commands } = state
    const key = hashOfState(state)
    const known = this.#budgets.get(key) ?? []
    if (known.some((other) => other.faults >= faults && other.commands >= commands)) return false
    this.#budgets.set(key, [...known, { faults, commands }])
    return true
  }
}

/** The two machines are alike, so it's the same if they trade places. */
const hashOfState = (state: State): number => {
  const first = state.record?.owner === 1 ? 1 : 0
  const placeOf = (machine: number | null) =>
    machine === null || machine < 0 ? machine : machine ^ first
  const inOrder = <T>(machines: readonly T[]) => [machines[first], machines[1 - first]]
  const hash = new Hash()
  hash.add({
    ...state,
    faults: 0,
    commands: 0,
    record: state.record && { ...state.record, owner: placeOf(state.record.owner) },
    processes: inOrder(state.processes),
    journals: inOrder(state.journals).map(
      (journal) => journal && { ...journal, record: { ...journal.record, owner: 0 } },
    ),
    sent: state.sent.map((command) => ({ ...command, machine: placeOf(command.machine) })),
  })
  return hash.value
}

/** A hash of plain data, with 53 bits. JSON and SHA-1 took half of the model's time. */
class Hash {
  #low = 1
  #high = 2

  get value(): number {
    return (this.#high >>> 11) * 2 ** 32 + (this.#low >>> 0)
  }

  /** Each kind of value begins with a number of its own, so that no two values read the same. */
  add(value: unknown): void {
    if (typeof value === 'number') this.#mix(value * 8)
    else if (typeof value === 'boolean') this.#mix(value ? 9 : 1)
    else if (typeof value === 'string') this.#addText(value)
    else if (value === null || value === undefined) this.#mix(2)
    else if (Array.isArray(value)) this.#addList(value)
    else this.#addObject(value as Record<string, unknown>)
  }

  #addText(text: string): void {
    this.#mix(text.length * 8 + 3)
    for (let at = 0; at < text.length; at++) this.#mix(text.charCodeAt(at))
  }

  #addList(list: readonly unknown[]): void {
    this.#mix(list.length * 8 + 4)
    for (const item of list) this.add(item)
  }

  /** Of a key, only the length and the first letter count. That tells the optional ones apart. */
  #addObject(object: Record<string, unknown>): void {
    for (const key in object) {
      this.#mix((key.length * 256 + key.charCodeAt(0)) * 8 + 5)
      this.add(object[key])
    }
    this.#mix(6)
  }

  #mix(number: number): void {
    const low = Math.imul(this.#low ^ number, 0x85ebca6b)
    const high = Math.imul(this.#high ^ number, 0xc2b2ae35)
    this.#low = low ^ (low >>> 15)
    this.#high = high ^ (high >>> 13)
  }
}
