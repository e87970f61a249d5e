// What the JSON token files of both utilities have in common.
import * as z from 'zod'
import { parseJson } from '../../core/text/json.js'
import { parseOutput } from '../api/hsm-client.js'

export const digest = z
  .string()
  .regex(/^[A-Za-z0-9+/]{43}=$/, 'expected a SHA-256 digest in base64')

/** @throws {UnexpectedOutputError} */
export function parseTokenFile<T>(file: Uint8Array, form: z.ZodType<T>): T {
  return parseOutput(
    form,
    parseJson(Buffer.from(file).toString()),
    'the token file has an unknown format',
  )
}

export function fromBase64(text: string): Buffer {
  return Buffer.from(text, 'base64')
}

export function toBase64(bytes: Uint8Array = new Uint8Array()): string {
  return Buffer.from(bytes).toString('base64')
}
