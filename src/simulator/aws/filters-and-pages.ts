import { createHmac, randomBytes } from 'node:crypto'
import { type AwsCall, AwsError } from './call.js'

const MAX_FILTERS = 30
const TOKEN_KEY = randomBytes(32)

export function invalidRequest(message: string): AwsError {
  return new AwsError('CloudHsmInvalidRequestException', message)
}

/**
 * The pattern that a filter's values must match, and the field of an item that they are compared
 * with.
 */
type Filter<T> = readonly [RegExp, (item: T) => string | undefined]

/** @throws {AwsError} for an unknown filter or an invalid value */
export function applyFilters<T>(
  items: readonly T[],
  { input }: AwsCall,
  known: Record<string, Filter<T>>,
): T[] {
  const filters = input['Filters'] ?? {}
  if (typeof filters !== 'object' || Array.isArray(filters))
    throw invalidRequest('Filters must be a map')
  const entries = Object.entries(filters)
  if (entries.length > MAX_FILTERS)
    throw invalidRequest(`Filters must have at most ${MAX_FILTERS} members`)
  const predicates = entries.map(([name, values]) => {
    const filter = known[name]
    if (!filter) throw invalidRequest(`Invalid filter name: ${name}`)
    if (!Array.isArray(values) || !values.every((value) => typeof value === 'string')) {
      throw invalidRequest(`Filter ${name} must be a list of strings`)
    }
    const [pattern, fieldOf] = filter
    const invalid = values.find((value) => !pattern.test(value))
    if (invalid !== undefined) throw invalidRequest(`Invalid value for filter ${name}: ${invalid}`)
    return (item: T) => values.includes(fieldOf(item) ?? '')
  })
  return items.filter((item) => predicates.every((matches) => matches(item)))
}

/**
 * Returns one page. Its token is valid only for the same account, Region, filters and `query`.
 * @param query whatever else selects the items, including the operation
 * @throws {AwsError} for an invalid page size or token
 */
export function paginate<T>(
  items: readonly T[],
  call: AwsCall,
  query: unknown,
  maxResults: number,
) {
  const { NextToken, MaxResults: size = maxResults, Filters } = call.input
  if (typeof size !== 'number' || !Number.isInteger(size) || size < 1 || size > maxResults) {
    throw invalidRequest(`MaxResults must be between 1 and ${maxResults}`)
  }
  const tokenAt = (offset: number): string => {
    const signed = JSON.stringify([offset, query, call.account, call.region, Filters ?? {}])
    const signature = createHmac('sha256', TOKEN_KEY).update(signed).digest('base64url')
    return Buffer.from(`${offset}.${signature}`).toString('base64url')
  }
  const start = NextToken
    ? Number.parseInt(Buffer.from(String(NextToken), 'base64url').toString(), 10)
    : 0
  if (NextToken && NextToken !== tokenAt(start)) throw invalidRequest('Invalid NextToken')
  const end = start + size
  return { page: items.slice(start, end), NextToken: end < items.length ? tokenAt(end) : undefined }
}
