import { Marked } from 'marked'
import { formatDay, formatList } from '../../core/text/format.js'
import { codeBlock, Markup, markup, renderPage, wrapAtSpaces } from '../render/html.js'

/**
 * Converts Markdown to HTML. A runbook has no HTML of its own, so whatever looks like HTML is shown
 * as text.
 */
const converter = new Marked({
  renderer: {
    html: ({ text }) => markup`${text}`.text,
    code: ({ text }) => codeBlock(text).text,
    // `false` leaves a text that has parts of its own to the usual renderer.
    text: (token) => ('tokens' in token ? false : wrapAtSpaces(token.text).text),
  },
})

/**
 * Renders the runbook, which is Markdown, as a page for printing.
 * @param writtenAt UTC, ISO 8601
 */
export function renderRunbookPage(
  families: readonly string[],
  markdown: string,
  writtenAt: string,
): string {
  const content = new Markup(converter.parse(markdown, { async: false }))
  const title = `${formatDay(writtenAt)}: disaster recovery runbook of ${formatList(families)}`
  return renderPage(title, markup`<div class="runbook">${content}</div>`)
}
