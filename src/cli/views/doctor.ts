import { counted } from '../../common/text.js'
import type { Checked, CheckId } from '../../doctor/run-checks.js'
import { printable } from '../../host/terminal/printable.js'
import { wrapLine } from '../../host/terminal/wrap.js'
import { nextSteps } from '../error-report.js'

const SECTIONS: Readonly<Record<string, readonly CheckId[]>> = {
  'This host': ['terminal', 'environment', 'folders'],
  Passwords: ['secrets', 'store', 'rotations'],
  Utility: ['utility', 'config', 'certificate'],
  AWS: ['clock', 'credentials', 'permissions', 'lock'],
  Notifications: ['notify'],
  Clusters: ['cluster', 'reach'],
}

/** Leaves room for the status. */
const INDENT = 10

export const renderDoctor = (checks: readonly Checked[], width = Number.POSITIVE_INFINITY): string => {
  const sections = Object.entries(SECTIONS).flatMap(([heading, ids]) => {
    const lines = checks.filter(({ id }) => ids.includes(id)).flatMap((check) => linesOf(check, width))
    return lines.length === 0 ? [] : [heading, ...lines, '']
  })
  const count = (status: Checked['status']) => checks.filter((check) => check.status === status).length
  const verdict = count('failure') > 0 ? `Not ready: ${counted(count('failure'), 'problem')}.` : 'No problems found.'
  const warnings = count('warning') > 0 ? ` ${counted(count('warning'), 'warning')}.` : ''
  return [...sections, `${verdict}${warnings}`].join('\n')
}

const linesOf = ({ status, subject, message, next }: Checked, width: number): readonly string[] => {
  const wrap = (text: string) => wrapLine(printable(text), width - INDENT)
  const advice = nextSteps(next).flatMap(({ text, command }) =>
    command === null ? wrap(text) : [...wrap(`${text}:`), `  ${printable(command)}`],
  )
  return [...wrap(message.startsWith(subject) ? message : `${subject}: ${message}`), ...advice].map(
    (line, at) => `${(at === 0 ? status : '').padEnd(INDENT)}${line}`,
  )
}
