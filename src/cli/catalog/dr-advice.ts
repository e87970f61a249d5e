import type { AwsFailure } from '../../common/problems/aws-failure.js'
import type { DiscoveryProblem } from '../../common/problems/clusters.js'
import { formatList } from '../../common/text.js'
import { type CommandLine, formatCommand, typedValues } from '../command-line.js'
import type { NextStep } from '../error-report.js'
import { step } from './row.js'

type Typed = { readonly line: CommandLine }

/** For example "us-east-1 is lost". */
export const formatLost = (regions: readonly string[]): string =>
  `${formatList(regions)} ${regions.length === 1 ? 'is' : 'are'} lost`

/** Both commands need a family, because flags may name only a part of what has to move. */
const recoveryStep = (
  text: string,
  command: string,
  lost: readonly string[],
  { line }: Typed,
): NextStep => {
  if (line.family === null)
    return step(`${text}: write lockstep.yaml, and see "lockstep ${command} --help".`)
  const ofOtherCommand =
    command === line.command ? {} : { skip: false, retry: false, reason: false }
  // Consent to one plan isn't consent to give up other Regions, or to take them back.
  const isSamePlan = lost.join() === typedValues(line, 'lost').join()
  const flags = {
    ...ofOtherCommand,
    lost: lost.length > 0 && lost,
    ...(!isSamePlan && { yes: false, 'discard-pending': false }),
  }
  return step(text, formatCommand(line, command, flags))
}

/** Advice to run `dr failover`. */
export const toFailOver = (text: string, regions: readonly string[], typed: Typed): NextStep => {
  const lost = [...new Set([...typedValues(typed.line, 'lost'), ...regions])]
  return recoveryStep(text, 'dr failover', lost, typed)
}

/** Advice to run `dr failback`. @param lost the Regions that it does without */
export const toFailBack = (text: string, typed: Typed, lost: readonly string[] = []): NextStep =>
  recoveryStep(text, 'dr failback', lost, typed)

/** The way out of a Region that doesn't answer. */
export const ifLost = (region: string, typed: Typed): NextStep =>
  toFailOver(`If ${region} is lost, fail over`, [region], typed)

/** Whether a Region may be lost. A refusal is an answer. */
export const mayBeOutage = ({ kind, cause }: AwsFailure): boolean =>
  cause.reason === 'no-connection' ||
  cause.reason === 'no-answer' ||
  kind === 'failed' ||
  (kind === 'unreachable' && cause.reason === 'error')

/** The same way out for each Region of the family that didn't list its clusters. */
export const ifAnyLost = (
  problems: readonly DiscoveryProblem[],
  typed: Typed,
): readonly NextStep[] => {
  const silent = problems.filter(({ named, failure }) => named && mayBeOutage(failure))
  return [...new Set(silent.map(({ region }) => region))].map((region) => ifLost(region, typed))
}
