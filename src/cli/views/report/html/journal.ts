import type { Report } from '../../../../domain/evidence/report/report.js'
import { type Markup, markup } from '../markup.js'
import { clockFrom } from '../utc.js'

/** By what the journal is known. */
export const journalSection = ({ journal, rotationId }: Report): Markup => {
  const { lines, sha256, isTorn } = journal
  return markup`<section aria-labelledby="journal"><h2 id="journal">How the journal is known</h2>
<p>Everything here follows from the ${lines.toLocaleString('en-US')} lines of the journal <code>${rotationId}.jsonl</code>. Each line names the hash of the one before it, so that the last hash changes with any of them.</p>
<dl class="facts"><div><dt>SHA-256 of the last line</dt><dd>${sha256 === null ? 'cannot be read' : markup`<code>${sha256}</code>`}</dd></div></dl>
${isTorn ? markup`<p>The very last line was cut off while it was written. What it announced was never begun, and it is left out here.</p>` : null}</section>`
}

/** Every line in words; of a long journal its beginning and its end. */
export const linesSection = ({ journal, startedAt, rotationId }: Report): Markup => {
  const { told, lines } = journal
  const clock = clockFrom(startedAt)
  const gapAt = told.findIndex(({ seq }, at) => seq !== at + 1)
  const rows = told.map(
    ({ seq, at, words }) => markup`<tr><td>${seq}</td><td>${clock(at)}</td><td>${words}</td></tr>
`,
  )
  const left = lines - told.length
  const gap =
    gapAt < 0
      ? null
      : markup`<tr class="left"><td colspan="3">${left.toLocaleString('en-US')} lines are left out here: ${gapAt + 1} to ${gapAt + left}. All of them are in <code>${rotationId}.jsonl</code>, a JSON object each.</td></tr>`
  const [first, last] = gapAt < 0 ? [rows, []] : [rows.slice(0, gapAt), rows.slice(gapAt)]
  return markup`<section aria-labelledby="lines" class="appendix"><h2 id="lines">Appendix: the journal in words</h2>
<table class="lines"><thead><tr><th scope="col">Line</th><th scope="col">UTC</th><th scope="col">What it says</th></tr></thead><tbody>${first}${gap}${last}</tbody></table></section>`
}
