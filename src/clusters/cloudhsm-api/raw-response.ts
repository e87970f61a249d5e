import type { CloudHSMV2Client } from '@aws-sdk/client-cloudhsm-v2'
import type { HttpResponse } from '@smithy/types'
import { ApiFailure } from '../../aws/failure.js'
import { tryOrNull } from '../../common/errors.js'
import { truncate } from '../../common/text.js'

/** Far above any page that AWS sends. A faulty endpoint must not fill the memory. */
const MAX_BODY_BYTES = 32 * 1024 * 1024
const MAX_PAGES = 400

/** A JSON object that hasn't been validated. */
export type RawRecord = Readonly<Record<string, unknown>>

export const badResponse = (message: string): ApiFailure => new ApiFailure('failed', message)

/**
 * Makes the client return each response's JSON as it was sent. The SDK's parser has no size limit,
 * and rejects the time formats that emulators of AWS send.
 */
export const useRawResponses = (client: CloudHSMV2Client): void => {
  const bodies = new WeakMap<object, RawRecord>()
  client.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args)
      const response = result.response as HttpResponse
      const body = await readBody(response.body)
      if (response.statusCode >= 300) response.body = normalizedError(body, response.statusCode)
      else {
        const parsed = parseBody(body)
        if (parsed === null)
          throw badResponse(`the response isn't JSON (HTTP ${response.statusCode})`)
        bodies.set(response, parsed)
        response.body = Buffer.from('{}')
      }
      return result
    },
    { step: 'deserialize', priority: 'low', name: 'takeBody' },
  )
  client.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args)
      Object.assign(result.output, bodies.get(result.response as object))
      return result
    },
    { step: 'initialize', priority: 'high', name: 'returnBody' },
  )
}

/** The records of all pages. Throws `ApiFailure` rather than return an incomplete list. */
export const readPages = async (
  key: 'Clusters' | 'Backups',
  readPage: (token: string | undefined) => Promise<object>,
): Promise<RawRecord[]> => {
  const records: RawRecord[] = []
  const tokens: string[] = []
  while (tokens.length < MAX_PAGES) {
    const { [key]: list, NextToken: token } = (await readPage(tokens.at(-1))) as RawRecord
    records.push(...recordsIn(list, key))
    if (isMissing(token)) return records
    if (typeof token !== 'string') throw badResponse(`invalid page token ${quoted(token)}`)
    if (tokens.includes(token)) throw badResponse('the same page token came twice')
    tokens.push(token)
  }
  throw badResponse(`the list has more than ${MAX_PAGES} pages`)
}

/**
 * Throws `ApiFailure` for an invalid entry: if it were skipped, a cluster or HSM would seem not to
 * exist.
 */
export const recordsIn = (value: unknown, what: string): readonly RawRecord[] => {
  if (!Array.isArray(value)) throw badResponse(`the response has no list of ${what}`)
  const invalid = value.find((entry) => !isRecord(entry))
  if (invalid !== undefined)
    throw badResponse(`invalid entry ${quoted(invalid)} in the list of ${what}`)
  return value
}

export const isMissing = (value: unknown): boolean =>
  value === undefined || value === null || value === ''

export const quoted = (value: unknown): string => truncate(JSON.stringify(value), 80)

export const textIn = (value: unknown): string | null =>
  typeof value === 'string' && value !== '' ? value : null

const isRecord = (value: unknown): value is RawRecord =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const readBody = async (body: AsyncIterable<Uint8Array>): Promise<Buffer> => {
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of body) {
    size += chunk.length
    if (size > MAX_BODY_BYTES)
      throw badResponse(`the response is larger than ${MAX_BODY_BYTES} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/** Null if the body isn't JSON. */
const parseBody = (body: Buffer): RawRecord | null =>
  tryOrNull(() => {
    const value: unknown = JSON.parse(body.toString() || '{}')
    return isRecord(value) ? value : {}
  })

/**
 * The SDK crashes on an error whose name or message isn't a string. It reports a body that isn't
 * JSON by itself.
 */
const normalizedError = (body: Buffer, status: number): Buffer => {
  const error = parseBody(body)
  if (error === null) return body
  const name = textIn(error['__type']) ?? textIn(error['code']) ?? `HTTP ${status}`
  const message = textIn(error['message']) ?? textIn(error['Message']) ?? 'no reason given'
  return Buffer.from(JSON.stringify({ __type: name, message }))
}
