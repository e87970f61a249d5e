import { distinctHints, type Hint } from '../../common/errors.js'
import { counted } from '../../common/text.js'
import type { Diagnosis } from '../../doctor/diagnose.js'
import type { DoctorCheck } from '../../doctor/doctor-check.js'
import { renderHints } from '../errors.js'
import { marks, paint } from '../style.js'

/**
 * Renders the result of `doctor`, grouped by Region. The commands that create missing secrets are
 * collected at the end, so that they can be pasted together.
 */
export function renderDiagnosis({ checks, next }: Diagnosis): string {
  const regions = new Set([null, ...checks.map(({ region }) => region)])
  const lines = [...regions].flatMap((name) => {
    const own = checks.filter(({ region }) => region === name)
    return own.length === 0
      ? []
      : [paint('heading', name ?? 'This host'), ...own.flatMap(renderCheck)]
  })
  const problems = checks.filter(({ code }) => code !== null)
  const gaps = checks.every(({ checked }) => checked) ? '' : " Lines with a ? weren't checked."
  if (problems.length === 0)
    return [...lines, '', `Found no problem.${gaps}`, ...renderHints(next)].join('\n')

  const commands = distinctHints(problems).filter(createsSecret)
  const hints = commands.length === 0 ? [] : ['To create the missing secrets:', ...commands]
  return [
    ...lines,
    '',
    `Found ${counted(problems.length, 'problem')}.${gaps}`,
    ...renderHints(hints),
  ].join('\n')
}

function renderCheck({ topic, code, checked, message, hints }: DoctorCheck): string[] {
  const { ok, failed, unknown } = marks()
  const mark = code === null ? ok : failed
  const { headline, details } = message
  const advice = renderHints(hints.filter((hint) => !createsSecret(hint)))
  return [
    `  ${checked ? mark : unknown} ${topic.padEnd('certificate'.length)}  ${headline}`,
    ...[...details, ...advice].map((line) => `      ${line}`),
  ]
}

function createsSecret(hint: Hint): boolean {
  return String(hint).startsWith('aws secretsmanager create-secret ')
}
