import type { FaultOf } from '../faults/catalog.js'

/** A fault of the endpoint that is turned on. */
export interface AwsFault {
  readonly kind: FaultOf<'aws'>
  /** Null means every Region. */
  readonly region: string | null
  /** For example `DescribeBackups`. Null means every action. */
  readonly action: string | null
  /** Remaining calls. Null means until it's turned off. */
  times: number | null
  /** For `aws-delay` and `aws-clock`. */
  readonly ms: number
}

/** The active faults of the AWS endpoint. */
export class AwsFaults {
  #active: AwsFault[] = []

  add(fault: AwsFault): void {
    this.#active.push(fault)
  }

  /** Null for `region` means any. */
  remove(kind: AwsFault['kind'], region: string | null): void {
    this.#active = this.#active.filter(
      (fault) => fault.kind !== kind || (region !== null && fault.region !== region),
    )
  }

  delayMs(region: string): number {
    return this.#inRegion(region).reduce(
      (sum, { kind, ms }) => sum + (kind === 'aws-delay' ? ms : 0),
      0,
    )
  }

  /** AWS's time, in milliseconds since 1970. */
  now(): number {
    return this.#active.reduce(
      (sum, { kind, ms }) => sum + (kind === 'aws-clock' ? ms : 0),
      Date.now(),
    )
  }

  /** Counts a call, and returns the first fault that affects it. */
  trigger(region: string, action: string): AwsFault | undefined {
    const fault = this.#inRegion(region).find(
      (fault) => !isTiming(fault) && (fault.action ?? action) === action,
    )
    if (fault?.times) fault.times -= 1
    this.#active = this.#active.filter(({ times }) => times !== 0)
    return fault
  }

  #inRegion(region: string): readonly AwsFault[] {
    return this.#active.filter((fault) => (fault.region ?? region) === region)
  }
}

function isTiming({ kind }: AwsFault): boolean {
  return kind === 'aws-delay' || kind === 'aws-clock'
}
