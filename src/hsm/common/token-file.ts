// What the JSON token files of both utilities have in common.
import * as z from 'zod'
import { parseJson } from '../../core/text/json.js'
import { parseOutput } from '../api/hsm-client.js'

/** The schema of a SHA-256 digest in base64. */
export const digestSchema = z
  .string()
  .regex(/^[A-Za-z0-9+/]{43}=$/, 'expected a SHA-256 digest in base64')

/**
 * Parses a token file as JSON, and validates it against a schema.
 * @throws {UnexpectedOutputError} if it doesn't match
 */
export function parseTokenFile<T>(file: Uint8Array, schema: z.ZodType<T>): T {
  return parseOutput(
    schema,
    parseJson(Buffer.from(file).toString()),
    'the token file has an unknown format',
  )
}

/** Decodes a base64 field of a token file, such as a digest. */
export function fromBase64(text: string): Buffer {
  return Buffer.from(text, 'base64')
}

/** Encodes a signature in base64 for a token file. A missing signature becomes ''. */
export function toBase64(bytes: Uint8Array = new Uint8Array()): string {
  return Buffer.from(bytes).toString('base64')
}
