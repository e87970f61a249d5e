import type * as z from 'zod'
import { toDotPath } from 'zod/v4/core'
import { truncate } from '../../common/text.js'

const MAX_ERRORS = 5
const MAX_VALUE_LENGTH = 60

/**
 * Parses JSON and checks it against a schema. `fault` continues the file's path: where, what was
 * expected and found.
 */
export const parseDocument = <T extends z.ZodType>(
  text: string,
  schema: T,
): { readonly value: z.infer<T> } | { readonly fault: string } => {
  let document: unknown
  try {
    document = JSON.parse(text)
  } catch (error) {
    return { fault: `isn't JSON${formatLine(error as Error, text)}` }
  }
  const result = schema.safeParse(document, { reportInput: true })
  // The schema's copy would have its keys in another order.
  if (result.success) return { value: document as z.infer<T> }
  const { issues } = result.error
  const more = issues.length > MAX_ERRORS ? `; and ${issues.length - MAX_ERRORS} more` : ''
  const errors = issues.slice(0, MAX_ERRORS).map(({ path, message, code, input }) => {
    const expected =
      code === 'too_small' || code === 'too_big'
        ? message.replace(/^Too (small|big): /, '')
        : message
    const found =
      input === undefined ? 'nothing' : truncate(JSON.stringify(input), MAX_VALUE_LENGTH)
    return `${toDotPath(path) || 'the top level'}: ${expected}, found ${found}`
  })
  return { fault: `is malformed: ${errors.join('; ')}${more}` }
}

/** Node 20 reports only the offset. */
const formatLine = ({ message }: Error, text: string): string => {
  const position = /at position (\d+)/.exec(message)?.[1]
  return position === undefined
    ? ''
    : ` (line ${text.slice(0, Number(position)).split('\n').length})`
}
