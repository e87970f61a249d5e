import { groupBy } from '../../common/group-by.js'
import { counted, formatDuration } from '../../common/text.js'
import type { RotationStep } from '../../rotation/journal/events.js'
import { eventsOf, formatClock, millisecondsBetween, type RecordedRun } from '../runs.js'
import { type Content, type Markup, markup } from './markup.js'

/** Times are UTC, ISO 8601. */
interface Span {
  readonly kind: 'step' | 'writes' | 'logins'
  readonly from: string
  readonly until: string
}

const STEPS: Readonly<Record<RotationStep, string>> = {
  preflight: 'Checks',
  store: 'Store the password',
  source: 'Source (first cluster)',
  canary: 'Canary (first clone)',
  rollout: 'Rollout (the rest)',
  keys: 'Compare the keys',
  finalize: 'Finish',
  rollback: 'Rollback',
  confirm: 'Confirm after a wait',
}

/**
 * One run, with a lane for each step and each cluster. Each run has its own scale, because runs can
 * be days apart.
 */
export const timeline = (run: RecordedRun, startedAt: string): Markup => {
  const steps = eventsOf(run.entries, 'step').map(({ step, at }, index, all) => ({
    step,
    kind: 'step' as const,
    from: at,
    until: all[index + 1]?.at ?? run.until,
  }))
  const stepLanes = [...groupBy(steps, ({ step }) => step)].map(([step, spans]) => {
    const ms = spans.reduce((sum, { from, until }) => sum + millisecondsBetween(from, until), 0)
    return lane(
      STEPS[step],
      spans,
      run,
      ms < 10_000 ? `${(ms / 1000).toFixed(1)} s` : formatDuration(ms),
    )
  })

  const byCluster = groupBy(
    eventsOf(run.entries, 'write', 'answer', 'login'),
    ({ where }) => where.clusterId,
  )
  const order = run.record.clusters.map(({ clusterId }) => clusterId)
  const sorted = [...byCluster].sort(
    ([first], [second]) => order.indexOf(first) - order.indexOf(second),
  )
  const clusterLanes = sorted.map(([clusterId, events]) => {
    const bySteps = groupBy(events, ({ at }) => steps.findLastIndex(({ from }) => from <= at))
    const spans = [...bySteps.values()].map(
      (inStep): Span => ({
        kind: inStep.some(({ type }) => type !== 'login') ? 'writes' : 'logins',
        from: inStep[0].at,
        until: (inStep.at(-1) ?? inStep[0]).at,
      }),
    )
    const count = (type: string) => events.filter((event) => event.type === type).length
    const work = `${counted(count('write'), 'change')}, ${counted(count('login'), 'login')}`
    return lane(markup`<code>${clusterId}</code>`, spans, run, work)
  })

  const axis = [run.from, run.until].map(
    (at) => markup`<small>${formatClock(at, startedAt)}</small>`,
  )
  return markup`<div class="timeline"><div class="lane"><span></span><div class="axis">${axis}</div></div>
${stepLanes}${clusterLanes}</div>`
}

const lane = (name: Content, spans: readonly Span[], run: RecordedRun, text: string): Markup =>
  markup`<div class="lane"><span>${name}</span><svg aria-hidden="true">${spans.map((span) => bar(span, run))}</svg><small>${text}</small></div>\n`

/** In pixels. */
const HEIGHTS = { step: 6, writes: 10, logins: 2 } as const
/** In percent, so that a span without a duration is visible. */
const MIN_WIDTH = 0.4

const bar = ({ kind, from, until }: Span, run: RecordedRun): Markup => {
  const percent = (ms: number) => (100 * ms) / Math.max(1, millisecondsBetween(run.from, run.until))
  const x = percent(millisecondsBetween(run.from, from)).toFixed(2)
  const width = Math.max(MIN_WIDTH, percent(millisecondsBetween(from, until))).toFixed(2)
  const height = HEIGHTS[kind]
  return markup`<rect class="${kind}" x="${x}%" width="${width}%" y="${8 - height / 2}" height="${height}" rx="1"/>`
}
