// Finds a YAML file that would take the parser minutes, or overflow its stack.

import { CST, type Document, isAlias, isCollection, isNode, isPair, Lexer, Parser } from 'yaml'

const MAX_DEPTH = 100
const MAX_VALUES = 1_000_000

const TOO_DEEP = `is nested more than ${MAX_DEPTH} deep`
const TOO_LARGE = 'expands to more than a million values'

/**
 * Returns the limit that a text exceeds, as words that follow the file's name, or null. It stops
 * reading at that point, so call it before parsing the text.
 */
export function findExcessInText(text: string): string | null {
  const parser = new Parser()
  let items = 0
  for (const lexeme of new Lexer().lex(text)) {
    if (lexeme === ',' || lexeme === '-') items += 1
    if (items > MAX_VALUES) return TOO_LARGE
    // The parser is a generator, which advances only while it's read.
    Array.from(parser.next(lexeme))
    if (parser.stack.filter(CST.isCollection).length > MAX_DEPTH) return TOO_DEEP
  }
  return null
}

/**
 * Returns words as `findExcessInText` does if a document has too many values once each alias stands
 * for its anchor. It expands nothing, so call it before `toJS`.
 */
export function findExcessInAliases({ contents }: Document): string | null {
  const countsByAnchor = new Map<string | undefined, number>()
  function countValues(node: unknown): number {
    if (isAlias(node)) return countsByAnchor.get(node.source) ?? 1
    if (isPair(node)) return Math.max(countValues(node.key), countValues(node.value))
    const anchor = isNode(node) ? node.anchor : undefined
    // An alias inside its own anchor would expand forever.
    countsByAnchor.set(anchor, Infinity)
    let count = 1
    for (const item of isCollection(node) ? node.items : []) count += countValues(item)
    countsByAnchor.set(anchor, count)
    return count
  }
  return countValues(contents) > MAX_VALUES ? TOO_LARGE : null
}
