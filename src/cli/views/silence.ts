import type { Silence } from '../../common/silence.js'
import { cutShort, formatDuration, formatList } from '../../common/text.js'
import { formatWhere } from '../../hsm/target.js'
import { type NextStep, renderNext } from '../error-report.js'

const SERVICES = { aws: 'AWS', store: 'the secret', replica: "the secret's replica" }

const nameOf = (silence: Silence): string => {
  if (silence.kind === 'hsm') {
    const { suspects } = silence
    if (suspects.length > 2) return `one of ${suspects.length} HSMs`
    return formatList(suspects.map(formatWhere), 'or')
  }
  return `${SERVICES[silence.kind]} in ${silence.region}`
}

const formatLeft = (silences: readonly Silence[]): string => {
  const giveUpAt = Math.max(...silences.map((silence) => Date.parse(silence.giveUpAt)))
  return formatDuration(Math.max(0, giveUpAt - Date.now()))
}

/** Says who is silent, for how much longer lockstep listens, and what else you can do. */
export const renderSilences = (silences: readonly Silence[], next: NextStep | null): string =>
  [
    `No answer yet from ${cutShort(silences.map(nameOf), ', ', 3)}`,
    `Still listening, for up to ${formatLeft(silences)}.`,
    ...renderNext(next === null ? [] : [next]),
  ].join('\n')

/** The line that counts down in a terminal. It's null if no one is silent. */
export const countdownOf = (silences: readonly Silence[]): string | null => {
  const [first, ...others] = silences
  if (first === undefined) return null
  const more = others.length === 0 ? '' : ` and ${others.length} more`
  return `Waiting up to ${formatLeft(silences)} for ${nameOf(first)}${more}`
}
