import type { FaultOf } from '../faults/catalog.js'

/** A fault of the endpoint that is turned on. */
export interface AwsFault {
  readonly kind: FaultOf<'aws'>
  /** The affected Region, or null for every Region. */
  readonly region: string | null
  /** The affected action, such as `DescribeBackups`, or null for every action. */
  readonly action: string | null
  /** How many more calls it affects, or null if it lasts until it's turned off. */
  times: number | null
  /** The delay of `aws-delay`, or the offset of `aws-clock`. */
  readonly ms: number
}

/** The active faults of the AWS endpoint. */
export class AwsFaults {
  #active: AwsFault[] = []

  /** Turns a fault on, in addition to those that are active. */
  add(fault: AwsFault): void {
    this.#active.push(fault)
  }

  /** Turns off the faults of a kind in one Region, or all of them if `region` is null. */
  remove(kind: AwsFault['kind'], region: string | null): void {
    this.#active = this.#active.filter(
      (fault) => fault.kind !== kind || (region !== null && fault.region !== region),
    )
  }

  /** Returns the sum of the delays for a call to a Region. */
  delayMs(region: string): number {
    return this.#inRegion(region).reduce(
      (sum, { kind, ms }) => sum + (kind === 'aws-delay' ? ms : 0),
      0,
    )
  }

  /** Returns AWS's time, which `aws-clock` can move, in milliseconds since 1970. */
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
