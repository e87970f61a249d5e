import { readFileSync } from 'node:fs'
import { FENCED_BLOCK } from '../../docs/code-blocks.js'
import { projectPath } from '../../harness/project.js'

/** A fenced block of a guide, with the heading above it. */
export interface GuideBlock {
  readonly heading: string
  readonly language: string
  readonly text: string
}

/** Returns every block of a page, in order. */
export function readGuide(page: string): GuideBlock[] {
  const sections = readFileSync(projectPath(page), 'utf8').split(/^#+ /m)
  return sections.flatMap((section) => {
    const [heading = ''] = section.split('\n')
    const blocks = [...section.matchAll(FENCED_BLOCK)]
    return blocks.map(([, language = '', text = '']) => ({ heading, language, text }))
  })
}

/**
 * Applies a `diff` block to a file's text. Such a block has no line numbers, so a new hunk begins
 * wherever a removed line follows an added one.
 * @throws if the file lacks a hunk's lines
 */
export function applyDiff(file: string, diff: string, { reverse = false } = {}): string {
  return diff.split(/(?<=^\+.*\n)(?=-)/m).reduce((text, hunk) => {
    const [from, to] = reverse ? ['+', '-'] : ['-', '+']
    if (!text.includes(sideOf(hunk, from))) throw new Error(`can't apply\n${hunk}to\n${text}`)
    return text.replace(sideOf(hunk, from), () => sideOf(hunk, to))
  }, file)
}

function sideOf(hunk: string, sign: string): string {
  const lines = hunk.split('\n').filter((line) => line[0] === ' ' || line[0] === sign)
  return lines.map((line) => `${line.slice(1)}\n`).join('')
}
