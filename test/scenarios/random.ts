import { sha256 } from '../../src/core/sha256.js'

/** Random choices that are the same for the same seed. */
export class Random {
  #state: number

  constructor(seed: number | string) {
    this.#state = sha256(String(seed)).readUInt32BE()
  }

  /** Returns true with this probability. */
  chance(probability: number): boolean {
    return this.#next() < probability
  }

  /** Returns a whole number from 1 to `max`. */
  upTo(max: number): number {
    return 1 + Math.floor(this.#next() * max)
  }

  /** Returns an item of a list that isn't empty. Repeat an item to make it likelier. */
  pick<const Item>(items: readonly Item[]): Item {
    return items[this.upTo(items.length) - 1] as Item
  }

  /** Steps the linear congruential generator of Numerical Recipes. */
  #next(): number {
    this.#state = (Math.imul(this.#state, 1_664_525) + 1_013_904_223) >>> 0
    return this.#state / 2 ** 32
  }
}
