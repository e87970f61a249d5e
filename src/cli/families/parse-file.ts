import { type Document, isMap, isNode, isSeq, LineCounter, parseDocument, visit } from 'yaml'
import type * as z from 'zod'
import { type Advice, type OperatorError, usageError } from '../../common/errors.js'
import { nearest } from '../../common/text.js'
import { ALL_OPTIONS, optionNamed } from '../options/table.js'
import { commandWithFile } from './family-arg.js'

type KeyPath = readonly PropertyKey[]

/** Something wrong in the file. It never shows a value that may be a password. */
export interface Mistake {
  readonly line: number
  readonly message: string
  readonly next?: readonly Advice[]
}

const MAX_MISTAKES = 10
const TOP_KEYS = ['version', 'defaults', 'families']
const SETTING_KEYS = [...ALL_OPTIONS.filter(({ key }) => key).map(({ name }) => name), 'every']

/**
 * Checks the text of `lockstep.yaml`.
 * @throws {OperatorError} `BAD_FAMILIES` (exit 2)
 */
export const parseFamiliesFile = <Schema extends z.ZodType>(
  path: string,
  text: string,
  schema: Schema,
) => {
  const lineCounter = new LineCounter()
  const document = parseDocument(text, { lineCounter, prettyErrors: false })
  const lineAt = (offset = 0) => Math.max(1, lineCounter.linePos(offset).line)
  const invalid = (offset: number | undefined, reason: string) =>
    badFamilies(path, [{ line: lineAt(offset), message: 'invalid YAML', next: [`${reason}.`] }])
  const [syntaxError] = document.errors
  // After a colon or a quote, the parser repeats the text.
  if (syntaxError !== undefined)
    throw invalid(syntaxError.pos[0], syntaxError.message.replace(/(: | ").*/s, ''))
  visit(document, {
    Alias(_, alias) {
      if (!alias.resolve(document))
        throw invalid(alias.range?.[0], 'A value that starts with * needs quotes')
    },
  })

  const lineOf = (keys: KeyPath) => lineAt(offsetOf(document, keys))
  const result = schema.safeParse(document.toJS() ?? {}, { reportInput: true })
  if (result.success) return { value: result.data, lineOf }
  const mistakes = result.error.issues.flatMap((issue) => mistakesOf(issue, lineOf))
  // An unknown key may be why another one is missing.
  const isMissing = ({ message }: Mistake) => Number(message.endsWith('is missing'))
  mistakes.sort((a, b) => isMissing(a) - isMissing(b) || a.line - b.line)
  throw badFamilies(path, mistakes)
}

/** The first mistake is the message. The others follow its advice. */
export const badFamilies = (path: string, mistakes: readonly Mistake[]): OperatorError => {
  const [message, ...next] = mistakes
    .slice(0, MAX_MISTAKES)
    .flatMap(({ line, message, next = [] }) => [`${path}:${line}: ${message}`, ...next])
  const check = {
    text: 'Edit the file, then check it',
    command: commandWithFile('families list', path),
  }
  return usageError('BAD_FAMILIES', String(message), [...next, check])
}

/** Of the key itself, or of the nearest parent if the key is missing. */
const offsetOf = (document: Document, keys: KeyPath): number | undefined => {
  if (keys.length === 0) return undefined
  const [parent, key] = [document.getIn(keys.slice(0, -1), true), String(keys.at(-1))]
  const node = isMap(parent)
    ? parent.items.find((pair) => String(pair.key) === key)?.key
    : isSeq(parent) && parent.items[Number(key)]
  return isNode(node) ? node.range?.[0] : offsetOf(document, keys.slice(0, -1))
}

const mistakesOf = (
  issue: z.core.$ZodIssue,
  lineOf: (keys: KeyPath) => number,
): readonly Mistake[] => {
  const { path } = issue
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => ({
      line: lineOf([...path, key]),
      ...unknownKey(key, path.length === 0),
    }))
  }
  if (issue.code !== 'invalid_union') return [{ line: lineOf(path), ...wrongValue(issue) }]
  // A key takes a value or a list of values. Report the form that the file uses.
  const issues = issue.errors.at(Array.isArray(issue.input) ? -1 : 0) ?? []
  return issues.flatMap((inner) => mistakesOf({ ...inner, path: [...path, ...inner.path] }, lineOf))
}

const unknownKey = (key: string, isAtTop: boolean): Omit<Mistake, 'line'> => {
  if (SETTING_KEYS.includes(key))
    return { message: `${key} must be indented below a family or "defaults"` }
  if (optionNamed(key) !== undefined) {
    return {
      message: `${key} can't be set in this file`,
      next: [`Add --${key} to the command instead.`],
    }
  }
  const similar = nearest(key, isAtTop ? TOP_KEYS : SETTING_KEYS, 1)
  return { message: `unknown key "${key}"`, next: similar.map((name) => `Did you mean "${name}"?`) }
}

const EXPECTED: Readonly<Record<string, string>> = {
  string: 'must be text',
  number: 'must be a whole number',
  int: 'must be a whole number',
  boolean: 'must be true or false',
}

const wrongValue = (issue: z.core.$ZodIssue): Omit<Mistake, 'line'> => {
  const { code, input, path } = issue
  const key = String(path.findLast((step) => typeof step === 'string') ?? 'the file')
  if (code === 'custom') return { message: issue.message, next: issue.params?.['next'] ?? [] }
  if (code === 'invalid_key')
    return { message: `"${key}" can't name a family`, next: ['Use letters, digits, - and _.'] }
  if (input === undefined) return { message: `${path.join('.')} is missing` }
  if (input === null || input === '' || (Array.isArray(input) && input.length === 0))
    return { message: `${key} is empty` }
  if (code === 'invalid_value')
    return { message: `${key} can't be "${input}"`, next: [`Use ${issue.values.join(' or ')}.`] }
  if (code === 'too_small')
    return { message: `${key} must be at least ${issue.minimum}, not ${input}` }
  if (code === 'too_big')
    return { message: `${key} must be at most ${issue.maximum}, not ${input}` }
  if (key === 'every') return { message: 'every must be a time with a unit, such as 90d' }
  const expected = code === 'invalid_type' ? EXPECTED[issue.expected] : undefined
  if (Array.isArray(input) && expected !== undefined)
    return { message: `${key} takes one value, not a list` }
  return { message: `${key} ${expected ?? 'must have indented keys below it'}` }
}
