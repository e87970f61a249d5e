// Parses a fleet's YAML within the limits that lockstep.yaml has. The simulator imports none of
// lockstep's code, so it has its own checks.

import { CST, Lexer, Parser, parse } from 'yaml'
import { FleetError } from './fleet.js'

const MAX_DEPTH = 100
const MAX_VALUES = 1_000_000

const TOO_LARGE = 'the fleet file expands to more than a million values'

/**
 * Parses YAML, unless that would take minutes, or overflow the parser's stack.
 * @throws {FleetError} if it's too deep or too large, and otherwise the parser's own error
 */
export function parseYaml(text: string): unknown {
  requireParsable(text)
  const document: unknown = parse(text)
  requireFewValues(document)
  return document
}

function requireParsable(text: string): void {
  const parser = new Parser()
  let items = 0
  for (const lexeme of new Lexer().lex(text)) {
    if (lexeme === ',' || lexeme === '-') items += 1
    if (items > MAX_VALUES) throw new FleetError('', TOO_LARGE)
    Array.from(parser.next(lexeme))
    if (parser.stack.filter(CST.isCollection).length > MAX_DEPTH)
      throw new FleetError('', `the fleet file is nested more than ${MAX_DEPTH} deep`)
  }
}

/** Counts an anchor's values once for each alias, as the fleet's schema will meet them. */
function requireFewValues(document: unknown): void {
  const values = [document]
  for (const value of values) {
    if (typeof value !== 'object' || value === null) continue
    for (const child of Object.values(value)) values.push(child)
    if (values.length > MAX_VALUES) throw new FleetError('', TOO_LARGE)
  }
}
