import { readFileSync } from 'node:fs'
import { projectPath } from '../helpers/project.js'

/** Returns a code block under a heading of docs/applications.md, or of another page, as it's printed. */
export function blockOf(
  heading: string,
  language: string,
  { index = 0, page = 'docs/applications.md' } = {},
): string {
  const sections = readFileSync(projectPath(page), 'utf8').split(/^## /m)
  const section = sections.find((text) => text.startsWith(`${heading}\n`)) ?? ''
  const blocks = [...section.matchAll(/^```(\w*)\n(.*?)^```$/gms)]
  const text = blocks.filter(([, found]) => found === language)[index]?.[2]
  if (text === undefined) throw new Error(`${page} has no ${language} block under "${heading}"`)
  return text
}
