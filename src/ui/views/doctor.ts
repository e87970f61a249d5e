import { stepLines } from '../../advice/step.js'
import { counted } from '../../common/text.js'
import type { Diagnosis } from '../../doctor/diagnose.js'
import { needsInit } from '../../doctor/diagnose.js'
import type { DoctorCheck } from '../../doctor/doctor-check.js'
import { Hanging, indented, type Line } from '../lines.js'
import { joinText, marks, paint } from '../style.js'

/**
 * Renders the result of `doctor`, grouped by Region. One `init` cures all missing secrets, so it's
 * named only once, at the end.
 */
export function renderDiagnosis({ checks, next }: Diagnosis): Line[] {
  const regions = new Set([null, ...checks.map(({ region }) => region)])
  const lines = [...regions].flatMap((name) => {
    const own = checks.filter(({ region }) => region === name)
    return own.length === 0
      ? []
      : [paint('heading', name ?? 'This host'), ...own.flatMap(renderDoctorCheck)]
  })
  const problems = checks.filter(({ code }) => code !== null)
  const gaps = checks.every(({ checked }) => checked) ? '' : " Lines with a ? weren't checked."
  const found = problems.length === 0 ? 'no problem' : counted(problems.length, 'problem')
  return [...lines, '', `Found ${found}.${gaps}`, ...stepLines(next)]
}

function renderDoctorCheck(check: DoctorCheck): Line[] {
  const { topic, code, checked, message, remedy } = check
  const tone = code === null ? 'ok' : 'failed'
  const lead = joinText([
    marks()[checked ? tone : 'unknown'],
    `${topic.padEnd('certificate'.length)}  `,
  ])
  const remedyLines = needsInit(check) ? [] : stepLines(remedy)
  return indented([
    new Hanging(lead, message.headline),
    ...indented([...message.details, ...remedyLines], 4),
  ])
}
