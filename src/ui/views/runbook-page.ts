import { marked } from 'marked'
import { firstLine } from '../../common/text.js'
import { Markup, markup, renderPage } from '../html.js'

/** Renders a runbook's Markdown as a page for printing. Its first heading is the page's title. */
export function renderRunbookPage(markdown: string): string {
  const content = new Markup(marked.parse(markdown, { async: false }))
  return renderPage(firstLine(markdown).slice(2), markup`<div class="runbook">${content}</div>`)
}
