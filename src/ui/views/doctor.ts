import type { Hint } from '../../common/errors.js'
import { counted } from '../../common/text.js'
import type { Diagnosis } from '../../doctor/diagnose.js'
import type { DoctorCheck } from '../../doctor/doctor-check.js'
import { InitCommand } from '../../family/family.js'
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
      : [paint('heading', name ?? 'This host'), ...own.flatMap(renderCheck)]
  })
  const problems = checks.filter(({ code }) => code !== null)
  const gaps = checks.every(({ checked }) => checked) ? '' : " Lines with a ? weren't checked."
  if (problems.length === 0) return [...lines, '', `Found no problem.${gaps}`, ...next]

  const hints = problems.map(initStepOf).find((step) => step.length > 0) ?? []
  return [...lines, '', `Found ${counted(problems.length, 'problem')}.${gaps}`, ...hints]
}

/** Returns a check's last sentence and command if that command is `init`, and otherwise nothing. */
function initStepOf({ hints }: DoctorCheck): readonly Hint[] {
  return hints.at(-1) instanceof InitCommand ? hints.slice(-2) : []
}

function renderCheck(check: DoctorCheck): Line[] {
  const { topic, code, checked, message, hints } = check
  const tone = code === null ? 'ok' : 'failed'
  const lead = joinText([
    marks()[checked ? tone : 'unknown'],
    `${topic.padEnd('certificate'.length)}  `,
  ])
  const advice = hints.slice(0, hints.length - initStepOf(check).length)
  return indented([
    new Hanging(lead, message.headline),
    ...indented([...message.details, ...advice], 4),
  ])
}
