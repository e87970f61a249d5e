import type { CloudHSMV2Client } from '@aws-sdk/client-cloudhsm-v2'
import { BadAnswer } from '../../aws/failure.js'

/** No page of AWS comes near it; an endpoint that sends without end must not fill the memory. */
const LARGEST_BODY_BYTES = 32 * 1024 * 1024

/** A JSON object of which nothing is known yet. */
export type RawRecord = Readonly<Record<string, unknown>>

/** The JSON behind an answer of the SDK. */
export type RawAnswers = (output: object) => RawRecord

interface HttpResponse {
  readonly statusCode: number
  body?: AsyncIterable<Uint8Array> | Uint8Array
}

/**
 * Reads the answers of `client` in the SDK's place, which gets an empty one to parse: this limits their size, and
 * tolerates times and IDs in the formats that emulators of AWS send.
 */
export const keepRawAnswers = (client: CloudHSMV2Client): RawAnswers => {
  const answers = new WeakMap<object, RawRecord>()
  const raw = new WeakMap<object, RawRecord>()
  // innermost: sees the HTTP answer before it is parsed
  client.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args)
      const response = result.response as HttpResponse
      const body = await drain(response.body)
      if (response.statusCode >= 300) response.body = plainError(body, response.statusCode)
      else {
        answers.set(response, asRecord(parse(body, response.statusCode)))
        response.body = Buffer.from('{}')
      }
      return result
    },
    { step: 'deserialize', priority: 'low', name: 'keepBody' },
  )
  // outermost: sees what became of it
  client.middlewareStack.add(
    (next) => async (args) => {
      const result = await next(args)
      raw.set(result.output as object, answers.get(result.response as object) ?? {})
      return result
    },
    { step: 'initialize', priority: 'high', name: 'keepRawAnswer' },
  )
  return (output) => raw.get(output) ?? {}
}

/**
 * The records of a list.
 * @param what they are, e.g. `clusters`
 * @throws {BadAnswer} no list, or something else in it: what is left out unseen would pass for not being there
 */
export const recordsIn = (value: unknown, what: string): readonly RawRecord[] => {
  if (!Array.isArray(value)) throw new BadAnswer(`the answer holds no list of ${what}`)
  const stranger = value.find((item) => !isRecord(item))
  if (stranger !== undefined) throw new BadAnswer(`the list of ${what} holds ${quoted(stranger)}, which is no record`)
  return value
}

/** A text that says something; null for everything else. */
export const textIn = (value: unknown): string | null => (typeof value === 'string' && value !== '' ? value : null)

/** AWS sends seconds since 1970, emulators of it ISO 8601. What is neither is shown as it came. */
export const timeIn = (value: unknown): string | null => {
  if (value === undefined || value === null || value === '') return null
  const time = new Date(typeof value === 'number' ? value * 1000 : String(value))
  return Number.isNaN(time.getTime()) ? quoted(value) : time.toISOString()
}

/** A value as messages show it, cut short. */
export const quoted = (value: unknown): string => {
  const json = JSON.stringify(value)
  return json.length > 80 ? `${json.slice(0, 80)}…` : json
}

const isRecord = (value: unknown): value is RawRecord =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const asRecord = (value: unknown): RawRecord => (isRecord(value) ? value : {})

const drain = async (body: AsyncIterable<Uint8Array> | Uint8Array | undefined): Promise<Uint8Array> => {
  if (body === undefined) return new Uint8Array()
  if (body instanceof Uint8Array) return body
  const chunks: Uint8Array[] = []
  let size = 0
  for await (const chunk of body) {
    size += chunk.length
    if (size > LARGEST_BODY_BYTES) throw new BadAnswer(`the answer is larger than ${LARGEST_BODY_BYTES} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}

/** @throws {BadAnswer} it is no JSON */
const parse = (body: Uint8Array, status: number): unknown => {
  if (body.length === 0) return null
  try {
    return JSON.parse(Buffer.from(body).toString('utf8'))
  } catch {
    throw new BadAnswer(`the answer is no JSON (HTTP ${status})`)
  }
}

/** An error in the form the SDK reads without stumbling. A page that is no JSON stays as it is: that has its own words. */
const plainError = (body: Uint8Array, status: number): Uint8Array => {
  let error: RawRecord
  try {
    error = asRecord(parse(body, status))
  } catch {
    return body
  }
  const name = textIn(error['__type']) ?? textIn(error['code']) ?? `HTTP ${status}`
  const message = textIn(error['message']) ?? textIn(error['Message']) ?? 'no reason given'
  return Buffer.from(JSON.stringify({ __type: name, message }))
}
