// The building blocks of the HTML pages. `markup` escapes every value that goes into a page.

import { sha256 } from '../../core/sha256.js'
import { formatCommand, isCommand } from '../../core/steps/command.js'
import type { GlobalFlags } from '../../core/steps/global-flags.js'
import { NO_GLOBAL_FLAGS } from '../../core/steps/global-flags.js'
import { formatDay } from '../../core/text/format.js'
import { printable } from '../../core/text/printable.js'
import { VERSION } from '../../core/version.js'
import type { Block } from './blocks.js'
import { Facts, Hanging, Headline, Marked, Table } from './blocks.js'
import { styleSheet } from './html-style.js'
import type { Text, Tone } from './style.js'
import { MARKS, Styled, spansOf } from './style.js'

/** The length up to which a cell, such as a Region or a time, isn't wrapped. */
const SHORT_CELL_LENGTH = 20

/** The length up to which a paragraph fits on one printed line. */
const SHORT_PARAGRAPH_LENGTH = 90

/** Text that is already HTML, and that `markup` therefore doesn't escape. */
export class Markup {
  constructor(readonly text: string) {}
}

/** A value for a `markup` template. `false` adds nothing, so `condition && content` works. */
export type Content = Markup | string | number | false | readonly Content[]

/**
 * Renders a page for auditors, with a title, lockstep's version, and a banner if the HSMs were
 * simulated.
 * @param about.kind what the page is, such as `readiness check`
 * @param about.names the families that the page covers, as text for the title
 * @param terms the words that the page explains after its content
 * @param appendix details that may fill many printed pages, and so come last
 */
export function renderReport(
  { kind, names, at, simulated }: { kind: string; names: string; at: string; simulated: boolean },
  content: Content,
  terms: Facts,
  appendix: Content = false,
): string {
  return renderPage(`${simulated ? 'SIMULATOR ' : ''}${formatDay(at)}: ${kind} of ${names}`, [
    simulated &&
      markup`<p class="simulator">SIMULATOR: this ran on simulated HSMs, and not on AWS.</p>`,
    markup`<p class="over">AWS CloudHSM ${kind}, written by lockstep ${VERSION}</p>\n`,
    content,
    markup`<footer>${section('How to read this page', [terms])}</footer>`,
    appendix,
  ])
}

/**
 * Renders a self-contained HTML file. Its security policy forbids scripts and external files.
 * @param title also stands at the foot of each printed page
 */
export function renderPage(title: string, content: Content): string {
  const style = styleSheet(printable(title))
  const hash = sha256(style).toString('base64')
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-${hash}'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>${new Markup(style)}</style>
</head>
<body>
<main>
${content}
</main>
</body>
</html>
`.text
}

/**
 * Builds HTML from a template literal. Every value that isn't `Markup` is escaped, which makes it
 * safe in text and in quoted attributes.
 */
export function markup(parts: TemplateStringsArray, ...values: readonly Content[]): Markup {
  return new Markup(String.raw({ raw: parts }, ...values.map(escapeHtml)))
}

/**
 * Escapes content for HTML. `Mustache.escape` isn't used, because it also encodes `/` and `=`, and
 * a text search of the file would then miss an ARN.
 */
function escapeHtml(content: Content): string {
  if (content === false) return ''
  if (content instanceof Markup) return content.text
  if (typeof content === 'object') return content.map(escapeHtml).join('')
  return printable(String(content)).replace(
    /[&<>"']/g,
    (character) => `&#${character.charCodeAt(0)};`,
  )
}

/** Makes a section with a heading. A section without content is left out. */
export function section(
  title: Block,
  content: readonly (Block | Markup)[],
  globalFlags = NO_GLOBAL_FLAGS,
): Content {
  const heading = title instanceof Headline ? [icon(title.tone), title.text] : String(title)
  const body = markup`${toHtml(content, globalFlags)}`
  return body.text !== '' && markup`<section><h2>${heading}</h2>\n${body}</section>\n`
}

/** Draws the blocks of a screen for a page. */
export function toHtml(
  blocks: readonly (Block | Markup)[],
  globalFlags = NO_GLOBAL_FLAGS,
): Content {
  return blocks.map((block) => drawBlock(block, globalFlags))
}

function drawBlock(block: Block | Markup, globalFlags: GlobalFlags): Content {
  if (block instanceof Markup) return block
  if (isCommand(block)) return codeBlock(formatCommand(block, globalFlags))
  if (block instanceof Headline)
    return markup`<h1>${icon(block.tone)}<span>${wrapAtSpaces(block.text)}</span></h1>\n`
  if (block instanceof Table) return block.rows.length > 0 && drawTable(block)
  if (block instanceof Hanging) return toHtml([block.rest], globalFlags)
  if (block instanceof Facts) {
    const items = block.rows.map(
      ([name, value]) =>
        markup`<div><dt>${name}</dt><dd>${inline(value, SHORT_PARAGRAPH_LENGTH)}</dd></div>`,
    )
    return markup`<dl>${items}</dl>\n`
  }
  if (block instanceof Marked)
    return markup`<div class="problem">${icon(block.tone)}<div>${toHtml([block.text, ...block.details], globalFlags)}</div></div>\n`
  const text = block instanceof Styled ? block : String(block)
  return text !== '' && markup`<p>${inline(text, SHORT_PARAGRAPH_LENGTH)}</p>\n`
}

/**
 * Draws a text within a line. A piece that has a tone gets its icon, since paper may have no color.
 * @param shortLength the length up to which the text won't wrap. It then stays in one piece, so that
 *   a text search of the file finds it.
 */
function inline(whole: Text, shortLength: number): Content {
  const mayWrap = String(whole).length > shortLength
  return spansOf(whole).map(({ text, style }) => {
    const content = mayWrap ? wrapAtSpaces(text) : text
    if (style === undefined) return content
    return markup`<b class="${style}">${style in MARKS && icon(style as Tone)}${content}</b>`
  })
}

/** Draws commands, which wrap only at spaces. */
export function codeBlock(text: string): Markup {
  const lines = text.split('\n').map((line) => wrapAtSpaces(line).text)
  return markup`<pre><code>${new Markup(lines.join('\n'))}</code></pre>\n`
}

/** Draws a text that wraps only at spaces, so that a name such as us-east-1 stays whole. */
export function wrapAtSpaces(text: string): Markup {
  return markup`${text.split(/( )/).map(noWrap)}`
}

/** Keeps a browser from breaking a word at a hyphen, which no CSS property can forbid. */
function noWrap(word: string): Content {
  return word.includes('-') ? markup`<span class="word">${word}</span>` : word
}

function drawTable({ head, rows }: Table): Markup {
  const titles = head.map((title) => markup`<th scope="col">${title}</th>`)
  const body = rows.map((row) => {
    const cells = row.map(
      (cell) =>
        markup`<td${String(cell).length <= SHORT_CELL_LENGTH && markup` class="short"`}>${inline(cell, SHORT_CELL_LENGTH)}</td>`,
    )
    return markup`<tr>${cells}</tr>\n`
  })
  return markup`<table><thead><tr>${titles}</tr></thead>\n<tbody>${body}</tbody></table>\n`
}

/** Draws a tone's mark. Screen readers skip it, so the text next to it must say the same. */
function icon(tone: Tone | null): Content {
  return (
    tone !== null && markup`<span class="sign ${tone}" aria-hidden="true">${MARKS[tone]}</span>`
  )
}
