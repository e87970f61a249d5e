interface Step {
  /** Milliseconds since 1970. */
  dueAt: number
  /** The Regions that the step needs. It waits while one of them is lost. */
  readonly regions: readonly string[]
  readonly run: () => void
}

/**
 * A queue of the steps that AWS takes some time after it has answered. It has no timers, so that a
 * test can move the clock. Instead, the steps that are due run at the next call of `advance`.
 */
export class Timeline {
  #steps: Step[] = []
  readonly #lost = new Set<string>()
  /** The time of the step that is running. */
  #runningAt: number | null = null

  constructor(private readonly now: () => number) {}

  /** Schedules a step. If another step schedules it, the delay counts from when that was due. */
  after(ms: number, regions: Step['regions'], run: Step['run']): void {
    this.#steps.push({ dueAt: (this.#runningAt ?? this.now()) + ms, regions, run })
    this.advance()
  }

  /** Runs the steps that are due, the earliest first. */
  advance(): void {
    if (this.#runningAt !== null) return
    for (let step = this.#next(); step !== undefined; step = this.#next()) {
      this.#steps.splice(this.#steps.indexOf(step), 1)
      this.#runningAt = step.dueAt
      step.run()
      this.#runningAt = null
    }
  }

  /** Marks a Region as lost, which holds back its steps, or as back. */
  setLost(region: string, isLost: boolean): void {
    this.advance()
    if (isLost) this.#lost.add(region)
    else this.#lost.delete(region)
    // A step that has waited for a Region happens when that is back, not when it was first due.
    for (const step of this.#steps) step.dueAt = Math.max(step.dueAt, this.now())
  }

  /** Tells whether at least one of the Regions is lost. */
  isAnyLost(regions: Step['regions']): boolean {
    return regions.some((region) => this.#lost.has(region))
  }

  #next(): Step | undefined {
    return this.#steps
      .filter(({ dueAt, regions }) => dueAt <= this.now() && !this.isAnyLost(regions))
      .sort((a, b) => a.dueAt - b.dueAt)[0]
  }
}
