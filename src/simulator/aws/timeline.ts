interface Step {
  /** Milliseconds since 1970. */
  dueAt: number
  /** The step waits while one of these is lost. */
  readonly regions: readonly string[]
  readonly run: () => void
}

/**
 * What AWS does some time after it has answered. There are no timers: steps run when the next
 * caller looks, so that a test can move the clock.
 */
export class Timeline {
  #steps: Step[] = []
  readonly #lost = new Set<string>()
  /** The time of the step that is running. */
  #runningAt: number | null = null

  constructor(private readonly now: () => number) {}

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

  setLost(region: string, isLost: boolean): void {
    this.advance()
    if (isLost) this.#lost.add(region)
    else this.#lost.delete(region)
    // A step that has waited for a Region happens when that is back, not when it was first due.
    for (const step of this.#steps) step.dueAt = Math.max(step.dueAt, this.now())
  }

  isAnyLost(regions: Step['regions']): boolean {
    return regions.some((region) => this.#lost.has(region))
  }

  #next(): Step | undefined {
    return this.#steps
      .filter(({ dueAt, regions }) => dueAt <= this.now() && !this.isAnyLost(regions))
      .sort((a, b) => a.dueAt - b.dueAt)[0]
  }
}
