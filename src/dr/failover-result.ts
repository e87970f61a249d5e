// Turns what a family's failover has seen into its verdict and its next step.

import type { RunFacts } from '../advice/facts.js'
import {
  type Finding,
  Findings,
  mergeFindings,
  needsOf,
  uncuredByChange,
  withNextStep,
  worstFirst,
} from '../advice/findings.js'
import { nextStep } from '../advice/next-step.js'
import { joinSteps } from '../advice/step.js'
import { checkedCondition, evidenceOfChecks, regionsOf } from '../check/region-health.js'
import type { RegionName } from '../common/ids.js'
import { formatList, formatMinute } from '../common/text.js'
import type { FailoverFacts } from './family-failover.js'
import { noteUnseenCopy, type Recovery } from './recovery.js'
import { needsRepair, type RemainingRegion } from './remaining-region.js'

/**
 * The result of a failover. The outcome is `done` if at least one Region has HSMs, all Regions with
 * HSMs work, and no repair or start is left unfinished.
 */
export interface Failover extends Recovery {
  readonly lost: readonly RegionName[]
  readonly regions: readonly RemainingRegion[]
  /** Whether a person has to create a cluster, with the commands in a Region's `create`. */
  readonly needsCluster: boolean
}

/**
 * If a family has only cold Regions left, and none was to be started, returns the best one to start:
 * one with a cluster and a backup, if there is such a one.
 */
export function findRegionToStart({ regions, toStart }: FailoverFacts): RegionName | undefined {
  if (toStart.length > 0 || !regions.every(({ hsms }) => hsms === 0)) return undefined
  const withBackup = regions.filter(({ backupAt }) => backupAt !== null)
  return (withBackup.find(({ create }) => create.length === 0) ?? withBackup[0])?.region
}

/** @param suggested what `findRegionToStart` has returned for all families, so one step starts all */
export function concludeFailover(facts: FailoverFacts, suggested: readonly RegionName[]): Failover {
  const { family, skip, request, checked, regions, toStart, started, repairs } = facts
  const lost = request.lost.filter((region) => skip.regions.includes(region))
  const candidates = [...toStart, findRegionToStart(facts)]
  const needsCluster = regions.some(
    (one) => candidates.includes(one.region) && one.create.length > 0,
  )
  const changed = repairs.some((one) => one.changed) || started.some(({ hasSent }) => hasSent)
  const notes = regions.some(({ works }) => works) ? notesOn(facts, lost) : []
  const change = repairs.findLast((one) => 'status' in one) ?? null
  const failover = {
    family: family.settings.name,
    outcome: outcomeOf(facts, changed, needsCluster),
    error: [...repairs, ...started].find(({ error }) => error !== null)?.error ?? null,
    changed,
    lost,
    regions,
    needsCluster,
    findings: [...worstFirst(mergeFindings([...repairs, ...regions])), ...notes],
    change,
    delivery: change?.delivery,
  }
  const next = nextStep(family, regionsOf(checked), skip, stepFacts(facts, failover, suggested))
  return { ...failover, findings: withNextStep(failover.findings, next), next }
}

function outcomeOf(
  { request, checked, starts, started, repairs }: FailoverFacts,
  changed: boolean,
  needsCluster: boolean,
): Failover['outcome'] {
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

/** A login says nothing about keys, and the lost Region can't be asked which keys it had. */
function notesOn({ family, regions }: FailoverFacts, lost: readonly RegionName[]): Finding[] {
  const notes = new Findings(null)
  const why = lost.length > 0 ? `, so any that only ${formatList(lost, 'or')} has are missing` : ''
  notes.note('NOT_CHECKED', `keys weren't compared${why}`)
  for (const { region, started, backupAt } of regions) {
    if (!started || backupAt === null) continue
    const message = `${region} has only the keys of its backup from ${formatMinute(backupAt)}`
    notes.note('NOT_CHECKED', message)
  }
  noteUnseenCopy(family.settings, notes)
  return notes.all
}

/** Collects what the choice of the next step goes by. */
function stepFacts(
  facts: FailoverFacts,
  { outcome, error, lost, findings, change, needsCluster }: Omit<Failover, 'next'>,
  suggested: readonly RegionName[],
): RunFacts {
  const { skip, request, checked } = facts
  const broken = checked.filter(needsRepair)
  // A repair that has ended leaves a Region broken if its state has no password to set.
  const wasLeftAlone =
    change?.outcome === 'partial' &&
    broken.some(
      (one) =>
        checkedCondition(one) === 'stopped' || one.region?.state.document.generations.length === 0,
    )
  const remedy = (error ?? uncuredByChange(findings)[0])?.remedy ?? null
  const instruction =
    'If one Region is in the way, add --skip with its name to repair the others first.'
  const canSkip = error !== null && broken.length > 1
  const added = findRegionToStart(facts) ? suggested : []
  const isUnstarted = facts.starts.length > facts.started.length
  const start = [...new Set([...(request.start ?? []), ...added])]
  return {
    seen: evidenceOfChecks(checked),
    needs: needsOf(findings),
    urgentRemedy: canSkip ? joinSteps({ instruction }, remedy) : remedy,
    failover: {
      isDone: outcome === 'done',
      lacksPassword:
        error === null &&
        (wasLeftAlone || findings.some(({ code }) => code === 'PASSWORD_UNKNOWN')),
      lost,
      startable: needsCluster ? [] : [...added, ...(isUnstarted ? facts.toStart : [])],
      again: { lost: request.lost, start, skip: skip.withoutRegions(lost).names },
    },
  }
}
