// Turns what a family's failover has seen into its verdict and its next step.

import {
  checkedCondition,
  observationsOfChecks,
  type RegionHealth,
  readableRegionsByName,
} from '../../check/region-health.js'
import { joinSteps } from '../../core/errors/step.js'
import type { RegionName } from '../../core/ids.js'
import { formatList } from '../../core/text/format.js'
import type { RunFacts } from '../../family/next-step/facts.js'
import { nextStep } from '../../family/next-step/next-step.js'
import { outageOf } from '../../family/regions/region.js'
import {
  type Finding,
  Findings,
  mergeFindings,
  needingManualFix,
  needsOf,
  sortBySeverity,
  withNextStep,
} from '../../family/results/findings.js'
import { noteUncheckedAppPassword, type RecoveryResult } from '../recovery.js'
import type { FamilyFailover } from './family-failover.js'
import { describeNotFailedBack, needsRepair, type RemainingRegion } from './remaining-region.js'

/**
 * The result of a failover. The outcome is `done` if at least one Region has HSMs, all Regions with
 * HSMs work, and no repair or start is left unfinished.
 */
export interface FailoverResult extends RecoveryResult {
  readonly regions: readonly RemainingRegion[]
  /** Whether a person has to create a cluster, with the commands in a Region's `create`. */
  readonly needsCluster: boolean
  /** Whether the family has a schedule, which the recorded outage now holds. */
  readonly holdsJobs: boolean
  readonly isDryRun: boolean
}

/**
 * If a family has only cold Regions left, and none was to be started, returns the best one to start:
 * one with a cluster and a backup, if there is such a one.
 */
export function findRegionToStart({ regions, toStart }: FamilyFailover): RegionName | undefined {
  if (toStart.length > 0 || !regions.every(({ hsms }) => hsms === 0)) return undefined
  const withBackup = regions.filter(({ backupAt }) => backupAt !== null)
  return (withBackup.find(({ create }) => create.length === 0) ?? withBackup[0])?.region
}

/** @param suggested what `findRegionToStart` has returned for all families, so one step starts all */
export function concludeFailover(
  run: FamilyFailover,
  suggested: readonly RegionName[],
): FailoverResult {
  const { family, skip, checked, regions, toStart, started, repairs, interrupted } = run
  const candidates = [...toStart, findRegionToStart(run)]
  const needsCluster = regions.some(
    (one) => candidates.includes(one.region) && one.create.length > 0,
  )
  const changed = repairs.some((one) => one.changed) || started.some(({ hasSent }) => hasSent)
  const change = repairs.findLast((one) => 'status' in one) ?? null
  const failover = {
    family: family.settings.name,
    outcome: outcomeOf(run, changed, needsCluster),
    error: [...repairs, ...started].find(({ error }) => error !== null)?.error ?? null,
    changed,
    lost: skip.lost,
    interrupted,
    regions,
    needsCluster,
    holdsJobs: isRecorded(checked) && family.settings.everyMs !== undefined,
    isDryRun: run.request.dryRun === true,
    findings: [...sortBySeverity(mergeFindings([...repairs, ...regions])), ...notesOn(run)],
    change,
    delivery: change?.delivery,
  }
  const next = nextStep(
    family,
    readableRegionsByName(checked),
    skip,
    stepFacts(run, failover, suggested),
  )
  return { ...failover, findings: withNextStep(failover.findings, next), next }
}

function outcomeOf(
  { request, checked, starts, started, repairs }: FamilyFailover,
  changed: boolean,
  needsCluster: boolean,
): FailoverResult['outcome'] {
  const unfinished = repairs.find((one) => one.error !== null || !one.changed)?.outcome
  const isInterrupted = started.some(({ error }) => error?.code === 'INTERRUPTED')
  if (unfinished === 'paused' || isInterrupted) return 'paused'
  if (unfinished !== undefined) return changed ? 'partial' : unfinished
  if (starts.length > started.length) return request.dryRun ? 'planned' : 'declined'
  if (needsCluster || started.some(({ error }) => error)) return 'partial'
  if (repairs.some(({ findings }) => findings.length > 0)) return 'partial'
  const running = checked.filter(({ hsmCount }) => hsmCount !== 0)
  const allWork = running.length > 0 && running.every((one) => checkedCondition(one) === 'works')
  return allWork && (repairs.length === 0 || !checked.some(needsRepair)) ? 'done' : 'partial'
}

/** Says what the verdict doesn't rest on, and what follows from the failover. */
function notesOn({ family, skip, request, checked, regions }: FamilyFailover): Finding[] {
  const { settings } = family
  const notes = new Findings(null)
  if (regions.some(({ works }) => works)) {
    // A login says nothing about keys, and the lost Region can't be asked which keys it had.
    const lost = formatList(skip.lost, 'or')
    if (lost)
      notes.note('NOT_CHECKED', `Keys made in ${lost} since the last sync or backup may be missing`)
    noteUncheckedAppPassword(settings, notes)
  }
  for (const message of describeNotFailedBack(checked)) notes.note('NOT_CHECKED', message)
  for (const { region, findings } of regions) {
    if (findings.some(({ code }) => code === 'STARTED'))
      notes.note('NOT_CHECKED', `Other users and admins in ${region} have the backup's passwords`)
  }
  if (skip.lost.length > 0 && !request.dryRun && !isRecorded(checked))
    notes.note(
      'FAILED_OVER',
      "lockstep couldn't record the failover, so scheduled jobs aren't held",
    )
  return notes.all
}

function isRecorded(checked: readonly RegionHealth[]): boolean {
  return outageOf([...readableRegionsByName(checked).values()]) !== null
}

/** Collects what the choice of the next step goes by. */
function stepFacts(
  run: FamilyFailover,
  { outcome, error, findings, change, needsCluster }: Omit<FailoverResult, 'next'>,
  suggested: readonly RegionName[],
): RunFacts {
  const { skip, request, checked } = run
  const broken = checked.filter(needsRepair)
  // A repair that has ended leaves a Region broken if its state has no password to set.
  const wasLeftAlone =
    change?.outcome === 'partial' &&
    broken.some(
      (one) =>
        checkedCondition(one) === 'stopped' || one.region?.state.document.generations.length === 0,
    )
  const remedy = (error ?? needingManualFix(findings)[0])?.remedy ?? null
  const instruction =
    'If one Region is in the way, add --skip with its name to repair the others first.'
  const canSkip = error !== null && broken.length > 1
  const added = findRegionToStart(run) ? suggested : []
  const isUnstarted = run.starts.length > run.started.length
  const start = [...new Set([...(request.start ?? []), ...added])]
  return {
    seen: observationsOfChecks(checked),
    needs: needsOf(findings),
    blockerRemedy: canSkip ? joinSteps(remedy, { instruction }) : remedy,
    failover: {
      isDone: outcome === 'done',
      lacksPassword:
        error === null &&
        (wasLeftAlone || findings.some(({ code }) => code === 'PASSWORD_UNKNOWN')),
      startable: needsCluster ? [] : [...added, ...(isUnstarted ? run.toStart : [])],
      rerunFlags: { lost: [...new Set([...request.lost, ...skip.lost])], start, skip: skip.names },
    },
  }
}
