import { readdirSync, readFileSync } from 'node:fs'
import { isScalar, parse, parseAllDocuments, stringify, visit } from 'yaml'
import { projectPath } from '../harness/project.js'

const PAGE = 'docs/applications.md'

/** Matches a fenced block, with its language and its text. */
export const FENCED_BLOCK = /^```(\w*)\n(.*?)^```$/gms

/** A `password get` command with all its lines. */
const DELIVERY = /^lockstep password get [^']*'[^']*'\n/m

/** Returns the text under a heading of docs/applications.md, or of another page. */
export function sectionOf(heading: string, page = PAGE): string {
  const sections = readFileSync(projectPath(page), 'utf8').split(/^## /m)
  return sections.find((text) => text.startsWith(`${heading}\n`)) ?? ''
}

/**
 * Returns the text of a code block under a heading, by default the first in that language.
 * @throws if there is none
 */
export function blockOf(
  heading: string,
  language: string,
  { index = 0, page = PAGE } = {},
): string {
  const text = blocksIn(sectionOf(heading, page), language)[index]
  if (text === undefined) throw new Error(`${page} has no ${language} block under "${heading}"`)
  return text
}

/**
 * Returns a variation of a recipe, with the `sh` block of another section in `after-change`. That
 * block replaces the `password get` command, or comes first if there is none.
 */
export function variationOf(heading: string, delivery: string): string {
  const recipe = parse(blockOf(heading, 'yaml'))
  const hook: string = recipe['after-change']
  const commands = blockOf(delivery, 'sh')
  const changed = DELIVERY.test(hook) ? hook.replace(DELIVERY, () => commands) : commands + hook
  return stringify({ ...recipe, 'after-change': changed })
}

/** Shell code that we print for a hook. */
export interface PrintedHook {
  readonly file: string
  /** The hook's name, or `part` for a block that the reader puts into a hook. */
  readonly kind: 'before-change' | 'after-change' | 'part'
  readonly code: string
}

/**
 * Returns the hooks of all pages and example files, and the parts of hooks that
 * docs/applications.md has.
 */
export function printedHooks(): PrintedHook[] {
  const files = ['docs', 'deploy', 'templates'].flatMap((folder) =>
    readdirSync(projectPath(folder), { recursive: true }).map((name) => `${folder}/${name}`),
  )
  const hooks: PrintedHook[] = []
  for (const file of [
    'README.md',
    ...files.filter((name) => /(\.md|\/lockstep\.yaml)$/.test(name)),
  ]) {
    const text = readFileSync(projectPath(file), 'utf8')
    const settings = file.endsWith('.md') ? blocksIn(text, 'yaml') : [uncommentHooks(text)]
    hooks.push(...settings.flatMap((yaml) => hooksIn(yaml, file)))
    if (file === PAGE)
      for (const code of blocksIn(text, 'sh')) hooks.push({ file, kind: 'part', code })
  }
  return hooks
}

function hooksIn(yaml: string, file: string): PrintedHook[] {
  const hooks: PrintedHook[] = []
  for (const document of parseAllDocuments(yaml)) {
    visit(document, {
      Pair(_, { key, value }) {
        const kind = String(key)
        if ((kind === 'before-change' || kind === 'after-change') && isScalar(value))
          hooks.push({ file, kind, code: String(value.value) })
      },
    })
  }
  return hooks
}

/**
 * Takes the hooks of an example file out of their comments. They are commented out there, since
 * users add them later.
 */
function uncommentHooks(yaml: string): string {
  return yaml.replace(/# (?=(before|after)-change:| {2})/g, '')
}

/** Returns the text of each code block in that language. */
export function blocksIn(markdown: string, language: string): string[] {
  const blocks = [...markdown.matchAll(FENCED_BLOCK)]
  return blocks.filter(([, found]) => found === language).map(([, , text = '']) => text)
}
