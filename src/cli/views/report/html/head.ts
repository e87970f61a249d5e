import { durationInWords } from '../../../../domain/duration.js'
import type { Report } from '../../../../domain/evidence/report/report.js'
import { type Content, type Markup, markup } from '../markup.js'
import { saidOf } from '../said.js'
import { clockFrom, momentInWords } from '../utc.js'
import { verdictShape } from './shapes.js'

/** What is read first, and perhaps alone. */
export const headOf = (report: Report): Markup => {
  const { rotationId, verdict, procedure } = report
  return markup`<header class="${verdict.standing}">
<p class="over">${procedure === 'repair' ? 'Repair' : 'Rotation'} of HSM passwords <code>${rotationId}</code> all times are UTC</p>
<h1>${verdictShape(verdict.standing)}<span>${verdict.sentence}</span></h1>
${verdict.remarks.length === 0 ? null : markup`<ul class="remarks">${verdict.remarks.map((remark) => markup`<li>${remark}</li>`)}</ul>`}
<dl class="facts">${factsOf(report).map(([name, value]) => markup`<div><dt>${name}</dt><dd>${value}</dd></div>`)}</dl>
</header>`
}

const factsOf = (report: Report): readonly (readonly [string, Content])[] => {
  const { outcome, startedAt, lastAt, elapsedMs, users, clusters, failedLogins } = report
  const hsms = clusters.reduce((sum, { hsmIds }) => sum + hsmIds.length, 0)
  const [tickets, reasons] = [saidOf(report, 'ticket'), saidOf(report, 'reason')]
  return [
    ['Outcome', outcomeInWords(report)],
    ['Began', momentInWords(startedAt)],
    [outcome === 'paused' ? 'Last line' : 'Ended', clockFrom(startedAt)(lastAt)],
    ['Took', durationInWords(elapsedMs)],
    ['Users', users.length.toLocaleString('en-US')],
    ['HSMs', `${hsms} in ${clusters.length} ${clusters.length === 1 ? 'cluster' : 'clusters'}`],
    ['Failed logins', failedLogins],
    ...(tickets.length === 0 ? [] : [['Ticket', tickets.join(', ')] as const]),
    ...(reasons.length === 0 ? [] : [['Reason', reasons.join('; ')] as const]),
  ]
}

/** In a word or two; of a journal that somebody has changed it is none. */
export const outcomeInWords = ({ outcome }: Report): string => OUTCOMES[outcome]

const OUTCOMES: Readonly<Record<Report['outcome'], string>> = {
  completed: 'completed',
  'completed-with-debt': 'completed with debt',
  paused: 'not finished',
  'rolled-back': 'rolled back',
}
