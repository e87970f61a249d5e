import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { parse } from 'yaml'
import * as z from 'zod'
import { buildFleet } from './build-fleet.js'
import { type Fleet, FleetError } from './fleet.js'
import { fleetFile } from './schema.js'

/**
 * Reads a fleet file.
 * @throws {FleetError} if it's unreadable or invalid
 */
export function readFleet(path: string): Fleet {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch (error) {
    const reason = (error as NodeJS.ErrnoException).code
    throw new FleetError('', `can't read the fleet file (${reason})`)
  }
  return parseFleet(text, dirname(path))
}

/** Parses the text of a fleet file, whose paths are relative to `folder`. */
export function parseFleet(text: string, folder = '.'): Fleet {
  let document: unknown
  try {
    // JSON is valid YAML, but JSON.parse is much faster for a thousand users.
    document = text.trimStart().startsWith('{') ? JSON.parse(text) : parse(text)
  } catch (error) {
    throw new FleetError('', `not YAML or JSON: ${(error as Error).message.split('\n')[0]}`)
  }
  const parsed = fleetFile.safeParse(document)
  if (parsed.success) return buildFleet(parsed.data, folder)
  const [issue] = parsed.error.issues.flatMap(innermostIssues)
  throw new FleetError(z.core.toDotPath(issue?.path ?? []), issue?.message ?? 'is invalid')
}

/**
 * Returns the most specific issues behind a schema's issue. For a union, those inside the form that
 * almost matches are the most helpful.
 */
function innermostIssues(issue: z.core.$ZodIssue): readonly z.core.$ZodIssue[] {
  const nested =
    issue.code === 'invalid_union' ? issue.errors.flat().filter(({ path }) => path.length > 0) : []
  if (nested.length === 0) return [issue]
  return nested.flatMap((inner) =>
    innermostIssues({ ...inner, path: [...issue.path, ...inner.path] }),
  )
}
