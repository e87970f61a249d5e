import stringWidth from 'fast-string-width'
import { groupBy } from '../../common/group-by.js'
import { codeOf } from '../../common/problems/problem.js'
import { isRotationProblem } from '../../common/recorded-problems.js'
import { counted, formatList } from '../../common/text.js'
import type { Checked, CheckGroup, Diagnosis } from '../../doctor/run-checks.js'
import { missingKeys, NEEDED_TO_START, type Settings } from '../../family/settings.js'
import { formatStoreForm } from '../../store/store-form.js'
import { advise, errorOf } from '../advice/advise.js'
import { formatUtility, wordsOfCheck } from '../catalog/findings.js'
import { type CommandLine, type FlagChanges, formatCommand } from '../command-line.js'
import { type ErrorReport, type NextStep, renderNext, resolveAdvice } from '../error-report.js'
import { marks, paint, widthOf } from '../terminal/style.js'
import { renderLocations } from './plan.js'

/** A check in words, as the screen and the JSON have it. */
export interface WordedCheck extends Pick<Checked, 'group' | 'id' | 'status'> {
  /** The first line names what was checked. Details may follow. */
  readonly message: string
  readonly next: readonly NextStep[]
  /** The code that a rotation would stop with, if it's known. */
  readonly code?: string
}

type WordedDiagnosis = Omit<Diagnosis, 'checks'> & { readonly checks: readonly WordedCheck[] }

/** Words the checks. If one cause fails several, only the first of them is kept. */
export const wordChecks = (checks: readonly Checked[], line: CommandLine): WordedCheck[] => {
  const worded = checks.map((check) => {
    const { group, id, status } = check
    return { group, id, status, ...explainCheck(check, line) }
  })
  return [...groupBy(worded, ({ message }) => message).values()].map(([first]) => first)
}

const explainCheck = (
  check: Checked,
  line: CommandLine,
): Pick<WordedCheck, 'message' | 'next' | 'code'> => {
  const start = { ...line, command: 'rotate start' }
  if (check.code === 'PLAN_STOPPED') return advise(check.summary, start) as ErrorReport
  if (check.code === 'PROBLEM' && isRotationProblem(check.problem))
    return errorOf(check.problem, start)
  const [message, ...advice] = wordsOfCheck(check, start)
  const next = resolveAdvice(advice, (flags) => commandWith(flags, line))
  return check.code === 'PROBLEM'
    ? { message, next, code: codeOf(check.problem) }
    : { message, next }
}

/** Advice to change a flag repeats doctor if doctor has that flag. */
const commandWith = (flags: FlagChanges, line: CommandLine): string => {
  const isOwn = Object.keys(flags).every((flag) => flag in line.flagsOf('doctor'))
  return formatCommand(line, isOwn ? 'doctor' : 'rotate start', flags)
}

interface DoctorContext {
  readonly line: CommandLine
  readonly settings: Settings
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
export const renderDoctor = (diagnosis: WordedDiagnosis, context: DoctorContext): string => {
  const { checks, locations } = diagnosis
  const { store } = context.settings
  const shown = context.verbose
    ? checks
    : STATUSES.slice(0, -1).flatMap((status) => checks.filter((check) => check.status === status))
  return [
    ...groupLines(diagnosis),
    ...renderLocations({ locations, store: store === undefined ? '' : formatStoreForm(store) }),
    '',
    ...shown.flatMap(checkLines),
    ...verdictOf(checks, context),
  ].join('\n')
}

const groupLines = ({ checks, utility }: WordedDiagnosis): readonly string[] => {
  const names: Partial<Record<CheckGroup, string>> = {
    host: 'this host',
    clusters: 'connections',
    aws: 'AWS',
    utility: formatUtility(utility),
  }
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

const checkLines = (check: WordedCheck): readonly string[] => {
  const [headline, ...details] = check.message.split('\n')
  return [
    `${markOf(check.status)} ${check.status === 'not-checked' ? 'not checked: ' : ''}${headline}`,
    ...[...details, ...renderNext(check.next)].map((text) => `  ${text}`),
  ]
}

/** It's a verdict on this host, and must not pass for one on the family. */
const verdictOf = (
  checks: readonly WordedCheck[],
  { line, settings, verbose }: DoctorContext,
): readonly string[] => {
  const missing = missingKeys(settings, NEEDED_TO_START)
  const problems = checks.filter(({ status }) => status === 'failure').length
  if (problems > 0) {
    const verdict = `Found ${counted(problems, 'problem')} on this host.`
    if (verbose) return [verdict]
    const command = formatCommand(line, 'doctor', { verbose: true })
    return [`${verdict} To see all ${checks.length} checks:`, `  ${command}`]
  }
  if (missing.includes('source')) {
    return [
      'No problems found on this host. To try its way to the HSMs too, name a family:',
      '  lockstep families list',
    ]
  }
  const flags = formatList(missing.map((flag) => `--${flag}`))
  return [
    'No problems found on this host.',
    ...(missing.length > 0 ? [`A rotation also needs ${flags}.`] : []),
    "That isn't a verdict on the family. To see whether its Regions would work:",
    `  ${formatCommand(line, 'check')}`,
  ]
}
