import { Marked } from 'marked'
import { formatList } from '../../core/text/format.js'
import { codeBlock, Markup, markup, renderPage } from '../render/html.js'

/**
 * Converts Markdown to HTML. A runbook has no HTML of its own, so whatever looks like HTML is shown
 * as text.
 */
const converter = new Marked({
  renderer: { html: ({ text }) => markup`${text}`.text, code: ({ text }) => codeBlock(text).text },
})

/** Renders the runbook, which is Markdown, as a page for printing. */
export function renderRunbookPage(families: readonly string[], markdown: string): string {
  const content = new Markup(converter.parse(markdown, { async: false }))
  const title = `Disaster recovery runbook: ${formatList(families)}`
  return renderPage(title, markup`<div class="runbook">${content}</div>`)
}
