import stringWidth from 'fast-string-width'
import { groupBy } from '../../common/group-by.js'
import { counted, formatList } from '../../common/text.js'
import type { Checked, CheckGroup, Diagnosis } from '../../doctor/run-checks.js'
import { marks, paint, widthOf } from '../../host/terminal/style.js'
import { type CommandLine, formatCommand } from '../advice/command-line.js'
import { type NextStep, nextSteps, renderNext } from '../error-report.js'
import { optionsOf } from '../options/table.js'
import { renderLocations } from './plan.js'

interface DoctorContext {
  readonly line: CommandLine
  /** `--store`, or empty. */
  readonly store: string
  /** The flags that a start needs, and that doctor didn't get. */
  readonly missing: readonly string[]
  readonly verbose: boolean
}

/** The worst first. */
const STATUSES = ['failure', 'warning', 'not-checked', 'ok'] as const

const markOf = (status: Checked['status']): string =>
  ({
    ok: marks().ok,
    failure: marks().failed,
    warning: paint('warning', '!'),
    'not-checked': paint('unknown', '?'),
  })[status]

/** One mark for each group, the AWS accounts, what needs attention, and the next command. */
export const renderDoctor = (diagnosis: Diagnosis, context: DoctorContext): string => {
  const { checks, locations } = diagnosis
  const shown = context.verbose
    ? checks
    : STATUSES.slice(0, -1).flatMap((status) => checks.filter((check) => check.status === status))
  return [
    ...groupLines(diagnosis),
    ...renderLocations({ locations, store: context.store }),
    '',
    ...shown.flatMap((check) => checkLines(check, context.line)),
    ...verdictOf(checks, context),
  ].join('\n')
}

const groupLines = ({ checks, utility }: Diagnosis): readonly string[] => {
  const names: Partial<Record<CheckGroup, string>> = { host: 'this host', aws: 'AWS', utility }
  const lines: string[] = []
  for (const [group, members] of groupBy(checks, (check) => check.group)) {
    const worst =
      STATUSES.find((status) => members.some((check) => check.status === status)) ?? 'ok'
    const item = `${markOf(worst)} ${names[group] ?? group}`
    const fits =
      lines.length > 0 && stringWidth(`${lines.at(-1)}  ${item}`) <= widthOf(process.stdout)
    lines.push(fits ? `${lines.pop()}  ${item}` : item)
  }
  return lines
}

/** Advice to change a flag repeats doctor if doctor has that flag. */
export const stepsOf = ({ next }: Checked, line: CommandLine): readonly NextStep[] =>
  nextSteps(next, (flags) => {
    const isOwn = Object.keys(flags).every((flag) =>
      optionsOf('doctor').some(({ name }) => name === flag),
    )
    return formatCommand(line, isOwn ? 'doctor' : 'rotate start', flags)
  })

const checkLines = (check: Checked, line: CommandLine): readonly string[] => {
  const [headline, ...details] = check.message.split('\n')
  return [
    `${markOf(check.status)} ${check.status === 'not-checked' ? 'not checked: ' : ''}${headline}`,
    ...[...details, ...renderNext(stepsOf(check, line))].map((text) => `  ${text}`),
  ]
}

const verdictOf = (
  checks: readonly Checked[],
  { line, missing, verbose }: DoctorContext,
): readonly string[] => {
  const problems = checks.filter(({ status }) => status === 'failure').length
  if (problems > 0) {
    const all = ` All ${checks.length} checks: ${formatCommand(line, 'doctor', { verbose: true })}`
    return [`Not ready: ${counted(problems, 'problem')}.${verbose ? '' : all}`]
  }
  if (missing.includes('source')) {
    return [
      'No problems found. To check clusters too, name a family. To list yours:',
      '  lockstep families list',
    ]
  }
  if (missing.length > 0)
    return [
      `No problems found. A rotation also needs ${formatList(missing.map((flag) => `--${flag}`))}.`,
    ]
  const isFirst = checks.some(({ code }) => code === 'OLD_PASSWORD_UNKNOWN')
  return [
    "doctor doesn't log in. A rotation checks the passwords before it changes any.",
    'Ready to rotate:',
    `  ${formatCommand(line, 'rotate start', isFirst ? { 'current-password': 'prompt' } : {})}`,
  ]
}
