import { isSkipped } from '../../clusters/choose-clusters.js'
import type { TargetProblem } from '../../common/problems/rotation.js'
import type { Silence } from '../../common/silence.js'
import { clustersOf } from '../../family/members.js'
import type { Settings } from '../../family/settings.js'
import type { Summary } from '../../rotation/history/summary.js'
import { toFailOver } from '../catalog/dr-advice.js'
import { step } from '../catalog/row.js'
import { Situation } from '../catalog/situation.js'
import type { CommandLine } from '../command-line.js'
import type { NextStep } from '../error-report.js'
import { nameOfSkipped, valuesToSkip } from './advise.js'

/**
 * The command that continues without those that are silent, once this run is interrupted. It's null
 * if nothing would be left.
 * @param summary how the rotation is left by an interrupt; null while its clusters are searched
 */
export const adviseSilences = (
  silences: readonly Silence[],
  summary: Summary | null,
  line: CommandLine,
  settings: Settings,
): NextStep | null => {
  if (!('skip' in line.flagsOf(line.command))) return null
  const situation = new Situation(summary, line)
  if (!situation.maySkip) return null
  const stop = howToStop()
  // Skipping its Region wouldn't help: only the primary can be written.
  const ofStore = silences.filter(({ kind }) => kind === 'store')
  if (ofStore.length > 0) return adviseFailover(ofStore, line)
  if (summary !== null && silences.every(isAmbiguous))
    return step(`To find out which, ${stop} and run`, situation.retryReplacing())

  const values =
    summary === null
      ? regionsToSkip(silences, situation, settings)
      : valuesToSkip(problemsOf(silences, summary), situation)
  if (values.length === 0) return null
  const skip = [...new Set([...situation.typed('skip'), ...values])]
  const text = `To continue without ${nameOfSkipped(values)}, ${stop} and run`
  return step(text, situation.retryReplacing({ skip }))
}

const howToStop = (): string => (process.stdin.isTTY ? 'press Ctrl-C' : 'send SIGTERM')

/** The way out if AWS is silent in one Region. In several, this host is the likelier cause. */
export const adviseFailover = (
  silences: readonly Silence[],
  line: CommandLine,
): NextStep | null => {
  const [region, ...others] = new Set(
    silences.flatMap((one) => (one.kind === 'hsm' ? [] : one.region)),
  )
  if (region === undefined || others.length > 0 || line.family === null) return null
  return toFailOver(`If ${region} is lost, ${howToStop()} and run`, [region], { line })
}

/** Adds those that were silent to a run that was interrupted, so that its advice can skip them. */
export const withSilences = (summary: Summary, silences: readonly Silence[]): Summary => {
  if (summary.problems[0]?.code !== 'INTERRUPTED') return summary
  // The problem of a Region would say that AWS didn't list its HSMs.
  const problems = problemsOf(
    silences.filter(({ kind }) => kind === 'hsm' || kind === 'aws'),
    summary,
  )
  return { ...summary, problems: [...summary.problems, ...problems] }
}

const isAmbiguous = (silence: Silence): boolean =>
  silence.kind === 'hsm' && silence.suspects.length > 1

const regionsToSkip = (silences: readonly Silence[], situation: Situation, settings: Settings) => {
  const regions = silences.flatMap((silence) => (silence.kind === 'hsm' ? [] : [silence.region]))
  const skip = [...situation.typed('skip'), ...regions]
  return clustersOf(settings).every((cluster) => isSkipped(cluster, skip)) ? [] : regions
}

const problemsOf = (silences: readonly Silence[], { clusters }: Summary): TargetProblem[] =>
  silences.flatMap((silence): TargetProblem[] => {
    if (isAmbiguous(silence)) return []
    if (silence.kind === 'hsm')
      return silence.suspects.map((where) => ({ code: 'HSM_NOT_RESPONDING', where, detail: '' }))
    return clusters
      .filter(({ region }) => region === silence.region)
      .map(({ region, clusterId }) => ({ region, clusterId, hsmIds: [] }))
      .map((where) => ({ code: 'REGION_NOT_RESPONDING', where, detail: '' }))
  })
