import { type Document, isMap, isNode, LineCounter, type Node, parseDocument } from 'yaml'
import type * as z from 'zod'

/** A position in the file, counted from 1. */
export interface Place {
  readonly line: number
  readonly column: number
}

/** Something wrong in a file. */
export interface Fault extends Place {
  /** The key in question, e.g. `families.payments.store`; empty for the file as a whole. */
  readonly key: string
  readonly message: string
  readonly next: readonly string[]
  /** A key that the schema does not know, and the path of its parent. */
  readonly unknown?: { readonly name: string; readonly path: readonly PropertyKey[] }
}

export type YamlFile<T> =
  | { readonly value: T; readonly placeOf: (path: readonly PropertyKey[]) => Place }
  | { readonly faults: readonly [Fault, ...Fault[]] }

/**
 * A YAML text checked against a schema, with the places of what is wrong. Values are not shown in faults: an operator may have
 * written a password where the name of one belongs.
 */
export const readYamlDocument = <T extends z.ZodType>(text: string, schema: T): YamlFile<z.output<T>> => {
  const lines = new LineCounter()
  const document = parseDocument(text, { lineCounter: lines, prettyErrors: false })
  const at = (offset: number): Place => {
    const { line, col } = lines.linePos(offset)
    return { line: Math.max(1, line), column: Math.max(1, col) }
  }
  const [broken] = document.errors
  if (broken !== undefined) {
    return { faults: [{ ...at(broken.pos[0]), key: '', message: `is no YAML: ${broken.message}`, next: [] }] }
  }
  const placeOf = (path: readonly PropertyKey[]) => at(offsetOf(document, path))
  const result = schema.safeParse(document.toJS())
  if (result.success) return { value: result.data, placeOf }
  const [first, ...others] = result.error.issues.flatMap((issue) => faultsOf(issue, placeOf))
  if (first === undefined) throw result.error
  return { faults: [first, ...others] }
}

/** The key itself where there is one; else what it would stand in. */
const offsetOf = (document: Document, path: readonly PropertyKey[]): number => {
  let node: unknown = document.contents
  let offset = startOf(node) ?? 0
  for (const step of path) {
    const pair = isMap(node) ? node.items.find(({ key }) => String(key) === String(step)) : undefined
    const next = pair?.value ?? (node as { get?: (key: unknown, keep: boolean) => unknown } | null)?.get?.(step, true)
    offset = startOf(pair?.key) ?? startOf(next) ?? offset
    node = next
  }
  return offset
}

const startOf = (node: unknown): number | undefined => (isNode(node) ? (node as Node).range?.[0] : undefined)

const faultsOf = (issue: z.core.$ZodIssue, placeOf: (path: readonly PropertyKey[]) => Place): readonly Fault[] => {
  const { path, code, message } = issue
  if (code === 'unrecognized_keys') {
    return issue.keys.map((name) => ({
      ...placeOf([...path, name]),
      key: showPath([...path, name]),
      message: 'is no key there',
      next: [],
      unknown: { name, path },
    }))
  }
  // A value or a list of such: what is wrong is told of the form that was meant.
  const meant = code === 'invalid_union' ? closest(issue) : null
  if (meant !== null) return meant.flatMap((one) => faultsOf({ ...one, path: [...path, ...one.path] }, placeOf))
  const { params } = issue as { readonly params?: { readonly next?: readonly string[] } }
  return [{ ...placeOf(path), key: showPath(path), message, next: params?.next ?? [] }]
}

/** The branch that fits best: the one whose complaint is not about the kind of value. */
const closest = ({ errors }: z.core.$ZodIssueInvalidUnion): readonly z.core.$ZodIssue[] | null =>
  errors.find((issues) => issues.every(({ code, path }) => code !== 'invalid_type' || path.length > 0)) ??
  errors[0] ??
  null

const showPath = (path: readonly PropertyKey[]): string => path.map(String).join('.')
