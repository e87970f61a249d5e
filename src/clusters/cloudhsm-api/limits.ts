import { BadAnswer } from '../../aws/failure.js'
import { quoted } from './raw-answers.js'

/** How long AWS is waited for. All in milliseconds. */
export interface CallLimits {
  /** One request and its answer. */
  readonly callMs: number
  /** Everything asked of one place, retries and pages included. */
  readonly placeMs: number
  /** Loading credentials, an assumed role or a credential process included. */
  readonly credentialsMs: number
  /** Requests per call, the first one included. */
  readonly attempts: number
  /** Pause before the second attempt; doubled before each further one, tripled where AWS asked for fewer requests. */
  readonly pauseMs: number
}

export const DEFAULT_LIMITS: CallLimits = {
  callMs: 10_000,
  placeMs: 30_000,
  credentialsMs: 60_000,
  attempts: 4,
  pauseMs: 150,
}

/** One page and what leads to the next. */
export interface Page<T> {
  readonly items: readonly T[]
  /** As AWS sent it; absent, null or empty on the last page. */
  readonly nextToken: unknown
}

/** 25 clusters a page: far beyond any account. */
const MOST_PAGES = 400

/**
 * Reads pages until the last one.
 * @throws {BadAnswer} a token that came before, which would never end, or far too many pages
 */
export const allPages = async <T>(read: (token: string | undefined) => Promise<Page<T>>): Promise<T[]> => {
  const items: T[] = []
  const seen = new Set<string>()
  let token: string | undefined
  for (let count = 0; count < MOST_PAGES; count++) {
    const page = await read(token)
    items.push(...page.items)
    const { nextToken } = page
    if (nextToken === undefined || nextToken === null || nextToken === '') return items
    if (typeof nextToken !== 'string')
      throw new BadAnswer(`the list is not whole: ${quoted(nextToken)} is no page token`)
    if (seen.has(nextToken)) throw new BadAnswer('the list does not end: the same page token came twice')
    seen.add(nextToken)
    token = nextToken
  }
  throw new BadAnswer(`the list does not end: ${MOST_PAGES} pages were read`)
}
