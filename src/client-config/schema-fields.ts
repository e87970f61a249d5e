import * as z from 'zod'

/** The message for a value that isn't an object. */
export const OBJECT = 'expected an object'

export const text = z.string({ error: 'expected text' })
export const filledText = text.min(1, { error: 'expected text that is not empty' })
export const port = z.int({ error: 'expected a port number' }).min(1).max(65_535)

/** One of these words. */
export const oneOf = <const T extends readonly string[]>(words: T) =>
  z.enum(words, { error: `expected ${words.map((word) => `"${word}"`).join(' or ')}` })
