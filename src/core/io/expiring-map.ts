import type { Clock } from './clock.js'

/** A map that forgets each entry at a fixed age. It keeps answers that are trusted only briefly. */
export class ExpiringMap<Key, Value> {
  readonly #entries = new Map<Key, { readonly value: Value; readonly expiresAt: number }>()

  constructor(
    private readonly clock: Clock,
    private readonly maxAgeMs: number,
  ) {}

  /**
   * Stores a value.
   * @param since when its age begins to count, in milliseconds since 1970
   */
  set(key: Key, value: Value, since = this.clock.now()): void {
    this.#entries.set(key, { value, expiresAt: since + this.maxAgeMs })
  }

  /** Returns a key's value, unless it's too old. */
  get(key: Key): Value | undefined {
    const entry = this.#entries.get(key)
    return entry && this.clock.now() < entry.expiresAt ? entry.value : undefined
  }

  /** Returns the same as `get`, and removes the entry. */
  take(key: Key): Value | undefined {
    const value = this.get(key)
    this.#entries.delete(key)
    return value
  }

  /** Removes all entries. An expired one otherwise keeps its memory. */
  clear(): void {
    this.#entries.clear()
  }
}
