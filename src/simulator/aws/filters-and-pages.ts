import * as z from 'zod'
import { type AwsCall, AwsError } from './call.js'

const FILTERS = z.record(z.string(), z.array(z.string())).default({})

/**
 * Returns the items that match all `Filters` of a call to CloudHSM.
 * @param fields says for each filter what its values are compared with
 * @throws {AwsError} for an unknown or malformed filter
 */
export function applyFilters<T>(
  items: readonly T[],
  { input }: AwsCall,
  fields: Record<string, (item: T) => string | undefined>,
): T[] {
  const filters = FILTERS.safeParse(input['Filters'])
  if (!filters.success) throw invalidCloudHsmRequest('Filters must map names to lists of strings')
  let matching = [...items]
  for (const [name, values] of Object.entries(filters.data)) {
    const fieldOf = fields[name]
    if (!fieldOf) throw invalidCloudHsmRequest(`Invalid filter name: ${name}`)
    matching = matching.filter((item) => values.includes(fieldOf(item) ?? ''))
  }
  return matching
}

/**
 * Returns the page that a call asks for. A token is the index of its page's first item.
 * @throws {AwsError} for an invalid page size or token
 */
export function paginate<T>(items: readonly T[], { input }: AwsCall, maxResults: number) {
  const size = Number(input['MaxResults'] ?? maxResults)
  if (!Number.isInteger(size) || size < 1 || size > maxResults)
    throw invalidCloudHsmRequest(`MaxResults must be between 1 and ${maxResults}`)
  const start = Number(input['NextToken'] ?? 0)
  if (!Number.isInteger(start) || start < 0) throw invalidCloudHsmRequest('Invalid NextToken')
  const end = start + size
  return { page: items.slice(start, end), NextToken: end < items.length ? String(end) : undefined }
}

/** Returns CloudHSM's error for a request that it can't carry out. */
export function invalidCloudHsmRequest(message: string): AwsError {
  return new AwsError('CloudHsmInvalidRequestException', message)
}
