// The building blocks of the HTML pages. `markup` escapes every value that goes into a page.

import type { AnyCommand } from '../advice/command.js'
import { formatCommand, isCommand } from '../advice/command.js'
import type { Detail } from '../common/errors.js'
import { printable } from '../common/printable.js'
import type { RepeatedFlags } from '../common/repeated-flags.js'
import { sha256 } from '../common/sha256.js'
import { formatDay } from '../common/text.js'
import { VERSION } from '../common/version.js'
import { STYLE } from './html-style.js'
import type { Tone, Verdict } from './style.js'

/** Text that is already HTML, and that `markup` therefore doesn't escape. */
export class Markup {
  constructor(readonly text: string) {}
}

/** A value for a `markup` template. `false` adds nothing, so `condition && content` works. */
export type Content = Markup | string | number | false | readonly Content[]

/** A name and its value, as one entry of a `factList`. */
export type Fact = readonly [string, Content]

/**
 * Renders a page for auditors, with a title, lockstep's version, and a banner if the HSMs were
 * simulated.
 * @param about.kind what the page is, such as `readiness check`
 * @param about.names the families that the page covers, as text for the title
 */
export function renderReport(
  { kind, names, at, simulated }: { kind: string; names: string; at: string; simulated: boolean },
  content: Content,
): string {
  return renderPage(`${simulated ? 'SIMULATOR ' : ''}${formatDay(at)}: ${kind} of ${names}`, [
    simulated &&
      markup`<p class="simulator">SIMULATOR: this ran on simulated HSMs, and not on AWS.</p>`,
    markup`<p class="over">AWS CloudHSM ${kind}, written by lockstep ${VERSION}</p>\n`,
    content,
  ])
}

/** Makes the section that explains a page's terms. */
export function legend(terms: readonly Fact[]): Markup {
  return section('terms', 'How to read this page', factList(terms, 'legend'))
}

/** Makes a top-level heading with the icon of its tone. */
export function heading(tone: Tone, text: string): Markup {
  return markup`<h1>${icon(tone)}<span>${text}</span></h1>`
}

/** Renders a self-contained HTML file. Its security policy forbids scripts and external files. */
export function renderPage(title: string, content: Content): string {
  const hash = sha256(STYLE).toString('base64')
  return markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-${hash}'">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>${new Markup(STYLE)}</style>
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
  return new Markup(String.raw({ raw: parts }, ...values.map(escaped)))
}

/**
 * Escapes content for HTML. `Mustache.escape` isn't used, because it also encodes `/` and `=`, and
 * a text search of the file would then miss an ARN.
 */
function escaped(content: Content): string {
  if (content === false) return ''
  if (content instanceof Markup) return content.text
  if (typeof content === 'object') return content.map(escaped).join('')
  return printable(String(content)).replace(/[&<>"']/g, (found) => `&#${found.charCodeAt(0)};`)
}

/** Makes a section with a heading. `id` must be unique on the page. */
export function section(id: string, title: string, content: Content): Markup {
  return markup`<section aria-labelledby="${id}"><h2 id="${id}">${title}</h2>\n${content}</section>\n`
}

/** Lists facts side by side or, in the style `legend`, one below the other. */
export function factList(facts: readonly Fact[], style: 'facts' | 'legend' = 'facts'): Markup {
  const items = facts.map(([name, value]) => markup`<div><dt>${name}</dt><dd>${value}</dd></div>`)
  return markup`<dl class="${style}">${items}</dl>`
}

/** Makes a table whose first column names the rows. */
export function table(head: readonly string[], rows: readonly (readonly Content[])[]): Markup {
  const titles = head.map((title) => markup`<th scope="col">${title}</th>`)
  const body = rows.map(([name = '', ...values]) => {
    const cells = values.map((value) => markup`<td>${value}</td>`)
    return markup`<tr><th scope="row">${name}</th>${cells}</tr>\n`
  })
  return markup`<table class="glance"><thead><tr>${titles}</tr></thead>\n<tbody>${body}</tbody></table>`
}

/** Renders sentences and quotations as paragraphs, and commands as code blocks. */
export function prose(lines: readonly (Detail | AnyCommand)[], repeated: RepeatedFlags): Content {
  return lines.map((line) =>
    isCommand(line)
      ? markup`<pre><code>${formatCommand(line, repeated)}</code></pre>`
      : markup`<p>${String(line)}</p>`,
  )
}

/**
 * The SVG icons. Their shapes differ, so that they can be told apart without color. Each key is
 * also used as a CSS class.
 */
const ICONS = {
  ok: markup`<circle cx="16" cy="16" r="15" class="fill"/><path d="M9 16.6l4.8 4.8L23.4 11" class="cut"/>`,
  warning: markup`<path d="M16 2L31 29H1z" class="fill"/><path d="M16 11v9m0 3.6v.4" class="cut"/>`,
  failed: markup`<rect x="1" y="1" width="30" height="30" rx="5" class="fill"/><path d="M10 10l12 12m0-12L10 22" class="cut"/>`,
  cold: markup`<circle cx="16" cy="16" r="14" class="line"/><path d="M10 16h12" class="line"/>`,
  unknown: markup`<circle cx="16" cy="16" r="14" class="line"/><path d="M11.5 12.5a4.5 4.5 0 116 4.2c-1 .4-1.5 1.1-1.5 2.1m0 4.6v.2" class="line"/>`,
} as const

/** Draws an icon. Screen readers skip it, so the text next to it must say the same. */
function icon(name: Tone | 'cold'): Markup {
  return markup`<svg class="sign ${name}" viewBox="0 0 32 32" aria-hidden="true">${ICONS[name]}</svg>`
}

/** Makes bold, colored text with an icon in front. */
export function label(name: Tone | 'cold', text: string): Markup {
  return markup`<b class="${name}">${icon(name)}${text}</b>`
}

export function verdictLabel({ tone, text }: Verdict): Markup {
  return label(tone, text)
}
