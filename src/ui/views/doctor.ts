import { CreateSecret } from '../../aws/secret.js'
import { distinctHints } from '../../common/errors.js'
import { counted } from '../../common/text.js'
import type { Diagnosis } from '../../doctor/diagnose.js'
import type { DoctorCheck } from '../../doctor/doctor-check.js'
import { Hanging, indented, type Line } from '../lines.js'
import { joinText, marks, paint } from '../style.js'

/**
 * Renders the result of `doctor`, grouped by Region. The commands that create missing secrets are
 * collected at the end, so that they can be pasted together.
 */
export function renderDiagnosis({ checks, next }: Diagnosis): Line[] {
  const regions = new Set([null, ...checks.map(({ region }) => region)])
  const lines = [...regions].flatMap((name) => {
    const own = checks.filter(({ region }) => region === name)
    return own.length === 0
      ? []
      : [paint('heading', name ?? 'This host'), ...own.flatMap(renderCheck)]
  })
  const problems = checks.filter(({ code }) => code !== null)
  const gaps = checks.every(({ checked }) => checked) ? '' : " Lines with a ? weren't checked."
  if (problems.length === 0) return [...lines, '', `Found no problem.${gaps}`, ...next]

  const commands = distinctHints(problems).filter((hint) => hint instanceof CreateSecret)
  const hints = commands.length === 0 ? [] : ['To create the missing secrets:', ...commands]
  return [...lines, '', `Found ${counted(problems.length, 'problem')}.${gaps}`, ...hints]
}

function renderCheck({ topic, code, checked, message, hints }: DoctorCheck): Line[] {
  const tone = code === null ? 'ok' : 'failed'
  const lead = joinText([
    marks()[checked ? tone : 'unknown'],
    `${topic.padEnd('certificate'.length)}  `,
  ])
  const advice = hints.filter((hint) => !(hint instanceof CreateSecret))
  return indented([
    new Hanging(lead, message.headline),
    ...indented([...message.details, ...advice], 4),
  ])
}
