import { printable } from '../../common/printable.js'

/** Text that is already HTML. */
export class Markup {
  constructor(readonly text: string) {}
}

export type Content = Markup | string | number | false | readonly Content[]

/**
 * HTML in which every value is escaped, also in a quoted attribute, unless it's `Markup`. `false`
 * adds nothing.
 */
export const markup = (parts: TemplateStringsArray, ...values: readonly Content[]): Markup =>
  new Markup(String.raw({ raw: parts }, ...values.map(escaped)))

const escaped = (content: Content): string => {
  if (content === false) return ''
  if (content instanceof Markup) return content.text
  if (typeof content === 'object') return content.map(escaped).join('')
  return printable(String(content)).replace(
    /[&<>"']/g,
    (character) => `&#${character.charCodeAt(0)};`,
  )
}

export const section = (id: string, title: string, content: Content): Markup =>
  markup`<section aria-labelledby="${id}"><h2 id="${id}">${title}</h2>\n${content}</section>\n`

export const factList = (facts: readonly (readonly [string, string])[], style = 'facts'): Markup =>
  markup`<dl class="${style}">${facts.map(([name, value]) => markup`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>`

export const table = (head: readonly string[], rows: readonly (readonly Content[])[]): Markup =>
  markup`<table><thead><tr>${head.map((name) => markup`<th scope="col">${name}</th>`)}</tr></thead>
<tbody>${rows.map((cells) => markup`<tr>${cells.map((cell) => markup`<td>${cell}</td>`)}</tr>\n`)}</tbody></table>`

/** Keeps the page small for any number of HSMs. @param source has the items that aren't shown */
export const limited = <T>(
  items: readonly T[],
  source: string,
  render: (shown: readonly T[]) => Content,
): Markup => {
  const shown = items.slice(0, 200)
  const omitted = items.length - shown.length
  return markup`${render(shown)}${omitted > 0 && markup`<p class="note">${omitted} more are in ${source}.</p>`}`
}
