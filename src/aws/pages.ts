import { ApiFailure } from './failure.js'

/** AWS's quotas allow no list that is nearly this long. */
const MAX_PAGES = 400

/**
 * Collects the items of all pages. The paginator's `stopOnSameToken` would pass off a part of the
 * list as the whole, so a list without an end is a failure here.
 * @throws {ApiFailure} and the SDK's errors
 */
export const readAll = async <Page extends { readonly NextToken?: string | undefined }, Item>(
  pages: AsyncIterable<Page>,
  itemsOf: (page: Page) => readonly Item[],
): Promise<Item[]> => {
  const items: Item[] = []
  const tokens = new Set<string | undefined>()
  for await (const page of pages) {
    if (tokens.has(page.NextToken)) {
      throw new ApiFailure({ kind: 'failed', cause: { reason: 'repeated-token' } })
    }
    if (tokens.size === MAX_PAGES) {
      throw new ApiFailure({ kind: 'failed', cause: { reason: 'many-pages', limit: MAX_PAGES } })
    }
    tokens.add(page.NextToken)
    items.push(...itemsOf(page))
  }
  return items
}
