import { inspect } from 'node:util'
import { MASK, rememberPassword } from './redactor.js'

/**
 * A password that can't be printed by accident: text, JSON and `util.inspect` all show `[secret]`.
 * From its creation on, it's also masked in every `Message`.
 */
export class Secret {
  readonly #value: string

  constructor(value: string) {
    this.#value = value
    rememberPassword(value)
  }

  /** Returns the plain text, which must never reach argv, the screen, a log or an error. */
  reveal(): string {
    return this.#value
  }

  /** Tells whether both have the same plain text. */
  equals(other: Secret): boolean {
    return this.#value === other.#value
  }

  /** Returns `[secret]`, for templates and concatenation. */
  toString(): string {
    return MASK
  }

  /** Returns `[secret]`, for `JSON.stringify`. */
  toJSON(): string {
    return MASK
  }

  [inspect.custom](): string {
    return MASK
  }
}
