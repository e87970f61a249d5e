import { type Document, isMap, isNode, isSeq, LineCounter, parseDocument, visit } from 'yaml'
import type * as z from 'zod'
import { LockstepError } from '../../common/errors.js'
import type { FileMistake } from '../../common/problems/family.js'
import type { Problem } from '../../common/problems/problem.js'
import { nearest } from '../../common/text.js'
import { isSettingKey, parseSettings, SETTINGS, type SettingsText } from '../settings.js'
import { familiesSchema } from './schema.js'

type KeyPath = readonly PropertyKey[]
type Mistake = FileMistake<{ problem: Problem }>
type LineOf = (keys: KeyPath) => number

/** A mistake, with the keys that lead to it. */
interface Found {
  readonly keys: KeyPath
  readonly mistake: Mistake
}

/** One family as the file has it, with the file's defaults. */
export interface FamilyText {
  readonly name: string
  /** Finds its first line, or that of one of its settings, which may be in the defaults. */
  readonly lineOf: (key?: string) => number
  /** If there are `mistakes`, it may have any keys and values. */
  readonly text: SettingsText
  /** The file's defaults, also those that the family overrides. */
  readonly defaults: SettingsText
  readonly mistakes: readonly Mistake[]
}

/**
 * Checks the text of `lockstep.yaml`, and names every mistake with its line.
 * @throws {LockstepError} `BAD_FAMILIES` if a mistake isn't confined to one family
 */
export const parseFamiliesFile = (path: string, text: string): readonly FamilyText[] => {
  const refuse = (mistakes: readonly Mistake[]) =>
    new LockstepError({ code: 'BAD_FAMILIES', path, mistakes })
  const lineCounter = new LineCounter()
  // The parser's warnings repeat the text.
  const document = parseDocument(text, { lineCounter, prettyErrors: false, logLevel: 'error' })
  const lineAt = (offset = 0) => Math.max(1, lineCounter.linePos(offset).line)
  const invalid = findSyntaxError(document)
  if (invalid !== null) {
    throw refuse([{ kind: 'syntax', line: lineAt(invalid.offset), detail: invalid.detail }])
  }

  const lineOf: LineOf = (keys) => lineAt(offsetOf(document, keys))
  const content = document.toJS() ?? {}
  const found = findMistakes(content, lineOf)
  if (found.some(({ keys }) => familyAt(document, keys) === null)) {
    throw refuse(found.map(({ mistake }) => mistake))
  }
  const families = Object.entries<SettingsText>(content.families)
  if (families.length === 0) {
    throw refuse([{ kind: 'empty', line: lineOf(['families']), key: 'families' }])
  }
  return families.map(([name, own]) => ({
    name,
    lineOf: (key) => {
      if (key === undefined) return lineOf(['families', name])
      return lineOf(key in Object(own) ? ['families', name, key] : ['defaults', key])
    },
    text: { ...content.defaults, ...own },
    defaults: content.defaults ?? {},
    mistakes: found.filter(({ keys }) => keys[1] === name).map(({ mistake }) => mistake),
  }))
}

const findMistakes = (content: object, lineOf: LineOf): readonly Found[] => {
  const issues = familiesSchema().safeParse(content, { reportInput: true }).error?.issues ?? []
  const ofShape = issues.flatMap((issue) =>
    mistakesOf(issue, lineOf).map((mistake) => ({ keys: issue.path, mistake })),
  )
  const ofValues = sectionsOf(content).flatMap(([keys, section]) =>
    wrongValues(keys, section, lineOf).map((mistake) => ({ keys, mistake })),
  )
  // An unknown key may be why another one is missing.
  const isMissing = ({ mistake }: Found) => Number(mistake.kind === 'missing')
  return [...ofShape, ...ofValues].sort(
    (a, b) => isMissing(a) - isMissing(b) || a.mistake.line - b.mistake.line,
  )
}

/** The family that these keys lead into, or null if they concern the whole file. */
const familyAt = (document: Document, [top, name]: KeyPath): string | null => {
  if (top !== 'families' || typeof name !== 'string') return null
  // Otherwise a family would run without a setting that is indented too little, such as a hook.
  const isStraySetting = isSettingKey(name) && !isMap(document.getIn([top, name], true))
  return isStraySetting ? null : name
}

const findSyntaxError = (document: Document) => {
  const [error] = document.errors
  // After a colon, a quote or a backslash, the parser repeats the text.
  if (error !== undefined)
    return { offset: error.pos[0], detail: error.message.replace(/(: | "| \\).*/s, '') }
  let offset: number | undefined
  visit(document, {
    Alias(_, alias) {
      if (!alias.resolve(document)) offset ??= alias.range?.[0] ?? 0
    },
  })
  return offset === undefined ? null : { offset, detail: null }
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

/** The defaults and each family, whatever their shape. */
const sectionsOf = (content: { defaults?: unknown; families?: unknown }) => [
  [['defaults'], content.defaults] as const,
  ...Object.entries(content.families ?? {}).map(
    ([name, own]) => [['families', name], own] as const,
  ),
]

/** It skips values of the wrong shape, which the schema reports. */
const wrongValues = (keys: KeyPath, section: unknown, lineOf: LineOf): readonly Mistake[] =>
  Object.values(SETTINGS).flatMap(({ key, schema }) => {
    const value = (section as Record<string, unknown> | null | undefined)?.[key]
    if (!schema.safeParse(value).success) return []
    return [value].flat().flatMap((item, index): Mistake[] => {
      const problem = findProblem({ [key]: item })
      const line = lineOf([...keys, key, index])
      return problem === null ? [] : [{ kind: 'wrong-value', line, problem }]
    })
  })

const findProblem = (text: SettingsText): Problem | null => {
  try {
    parseSettings(text)
    return null
  } catch (error) {
    if (!(error instanceof LockstepError)) throw error
    return error.problem
  }
}

const mistakesOf = (issue: z.core.$ZodIssue, lineOf: LineOf): readonly Mistake[] => {
  const { path } = issue
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => unknownKey(key, path, lineOf([...path, key])))
  }
  if (issue.code !== 'invalid_union') return [wrongShape(issue, lineOf(path))]
  // A key takes a value or a list of values. The form that the file uses has the mistake.
  const issues = issue.errors.at(Array.isArray(issue.input) ? -1 : 0) ?? []
  return issues.flatMap((inner) => mistakesOf({ ...inner, path: [...path, ...inner.path] }, lineOf))
}

const TOP_KEYS = ['version', 'defaults', 'families']

const unknownKey = (key: string, parent: KeyPath, line: number): Mistake => {
  if (isSettingKey(key)) return { kind: 'misplaced', line, key }
  const known =
    parent.length === 0 ? TOP_KEYS : Object.values(SETTINGS).map((setting) => setting.key)
  // Without a space after its colon, a key includes its value, which may be a password.
  const shown = /^[a-z_ -]+$/i.test(key) ? key : null
  return { kind: 'unknown-key', line, key: shown, similar: nearest(key, known, 1)[0] ?? null }
}

const EXPECTED: Readonly<Record<string, 'text' | 'number' | 'boolean'>> = {
  string: 'text',
  number: 'number',
  int: 'number',
  boolean: 'boolean',
}

const wrongShape = (issue: z.core.$ZodIssue, line: number): Mistake => {
  const { input, path } = issue
  const key = String(path.findLast((step) => typeof step === 'string') ?? '')
  const isEmpty = input === null || input === '' || (Array.isArray(input) && input.length === 0)
  if (issue.code === 'invalid_key') return { kind: 'bad-name', line, key }
  if (input === undefined) return { kind: 'missing', line, key: path.join('.') }
  if (isEmpty) return { kind: 'empty', line, key }
  switch (issue.code) {
    case 'invalid_value':
      return { kind: 'wrong-choice', line, key, choices: issue.values.map(String) }
    case 'too_small':
      return { kind: 'too-small', line, key, limit: Number(issue.minimum) }
    case 'too_big':
      return { kind: 'too-big', line, key, limit: Number(issue.maximum) }
  }
  const expected = issue.code === 'invalid_type' ? EXPECTED[issue.expected] : undefined
  if (Array.isArray(input) && expected !== undefined) return { kind: 'list', line, key }
  return { kind: 'wrong-type', line, key, expected: expected ?? 'keys' }
}
