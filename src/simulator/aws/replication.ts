import type { SecretVersions } from './secret-versions.js'

/** The versions of a primary after one write. */
interface Change {
  readonly versions: SecretVersions
  /** Milliseconds since 1970. */
  readonly sentAt: number
}

/** The changes on their way from a primary to one replica. */
export class Replication {
  #onTheWay: readonly Change[] = []
  /** The status that AWS reports for good. It's null while replication works. */
  #stoppedAs: string | null = null

  /** As `DescribeSecret` reports it. */
  get status(): string {
    return this.#stoppedAs ?? (this.#onTheWay.length > 0 ? 'InProgress' : 'InSync')
  }

  send(change: Change): void {
    if (this.#stoppedAs === null) this.#onTheWay = [...this.#onTheWay, change]
  }

  /** Removes and returns the changes that were sent by this time. */
  take(sentBy: number): readonly Change[] {
    const arrived = this.#onTheWay.filter(({ sentAt }) => sentAt <= sentBy)
    this.#onTheWay = this.#onTheWay.slice(arrived.length)
    return arrived
  }

  /** What is on the way never arrives. */
  stop(status: string): void {
    this.#stoppedAs = status
    this.#onTheWay = []
  }

  restart(): void {
    this.#stoppedAs = null
    this.#onTheWay = []
  }
}
