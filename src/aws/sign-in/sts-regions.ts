import { failureOf, isOutage } from '../failure.js'
import { partitionOf } from '../regions.js'
import { within } from '../timeout.js'

/** After this long without an answer, the next Region is asked too. */
const PATIENCE_MS = 2_000

/** Finds a Region whose STS answers. Credentials from one work in its whole partition. */
export class StsRegions {
  /** They are asked last, so that a chain of roles waits only once. */
  readonly #passedOver = new Set<string>()

  /** @param regions those that may stand in for another, in order */
  constructor(
    private readonly regions: readonly string[] = [],
    private readonly patienceMs = PATIENCE_MS,
  ) {}

  /** Returns `home` and the Regions that may stand in for it, in the order in which to ask them. */
  choicesFor(home: string): readonly string[] {
    const others = this.regions.filter((region) => partitionOf(region) === partitionOf(home))
    const rank = (region: string) => Number(this.#passedOver.has(region))
    return [...new Set([home, ...others])].sort((first, second) => rank(first) - rank(second))
  }

  /**
   * Returns the first answer. A slow request goes on while the next Region is asked.
   * @throws a refusal, since another Region must not be a way around it; or else the error of `home`
   */
  async ask<T>(home: string, send: (region: string, done: AbortSignal) => Promise<T>): Promise<T> {
    const done = new AbortController()
    const requests = new Map<string, Promise<T>>()
    const answers: Promise<{ request: Promise<T> }>[] = []
    try {
      for (const region of this.choicesFor(home)) {
        const request = send(region, done.signal)
        requests.set(region, request)
        const answer = answerTo(request, region === home)
        answers.push(answer)
        const soonest = () => Promise.race([Promise.any(answers), answer])
        if (await within(this.patienceMs, soonest).catch(() => null)) break
        this.#passedOver.add(region)
      }
      const first = await Promise.any(answers).catch(() => null)
      return await (first?.request ?? (requests.get(home) as Promise<T>))
    } finally {
      done.abort()
    }
  }
}

/** It resolves once the Region has granted or refused the request, and rejects if it did neither. */
const answerTo = async <T>(request: Promise<T>, isHome: boolean) => {
  await request.catch((error: unknown) => {
    // An account may have turned off a Region that it never meant to sign in at.
    if (isOutage(error) || (!isHome && failureOf(error).kind === 'not-enabled')) throw error
  })
  return { request }
}
