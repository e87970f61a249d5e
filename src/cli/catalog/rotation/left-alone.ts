import { cutShort } from '../../../common/text.js'
import type { Summary } from '../../../rotation/history/summary.js'
import type { LeftAlone, Skipped } from '../../../rotation/record/pending-record.js'
import type { NextStep } from '../../error-report.js'
import { toFailBack } from '../dr-advice.js'
import { step } from '../row.js'
import type { Situation } from '../situation.js'

// The words for the clusters that a run has skipped by itself.

const REASONS: Readonly<Record<LeftAlone['reason'], { why: string; when: string }>> = {
  joining: { why: 'is joining', when: 'When the new HSM is ACTIVE' },
  'no-hsms': { why: 'has no HSMs', when: 'When the cluster has an ACTIVE HSM' },
  'not-active': { why: "isn't ACTIVE", when: 'When it is ACTIVE' },
  unreachable: { why: "doesn't answer", when: 'When it answers again' },
  'shared-address': {
    why: "may have another cluster's address",
    when: 'When you have confirmed the route, as "lockstep check" advises',
  },
  lost: { why: 'is lost', when: 'When it answers again' },
  cold: { why: 'is cold', when: 'When the cluster has an ACTIVE HSM' },
  started: { why: 'was started meanwhile', when: 'When its HSMs are ACTIVE' },
}

/** For example "hsm-a is joining", or "it has no HSMs". */
export const formatWhyLeft = ({ reason, hsmIds }: LeftAlone): string =>
  `${hsmIds[0] ?? 'it'} ${REASONS[reason].why}`

const leftAloneIn = (skipped: readonly Skipped[]) =>
  skipped.flatMap(({ clusterId, because }) => (because ? [{ clusterId, because }] : []))

/** A fragment for the first cluster, and a sentence for each other. Empty if there is none. */
export const describeLeftAlone = ({ skipped, clusters }: Summary): readonly string[] =>
  leftAloneIn(skipped).map(({ clusterId, because }, index) => {
    const region = clusters.find((cluster) => cluster.clusterId === clusterId)?.region
    const isOnlyOne = clusters.filter((cluster) => cluster.region === region).length === 1
    const place = isOnlyOne ? region : clusterId
    const why = formatWhyLeft(because)
    return index === 0 ? `skipped ${place}: ${why}` : `Also skipped ${place}: ${why}.`
  })

/** The repair that ends it, and one for now if only some HSMs of a cluster are at fault. */
export const adviseLeftAlone = (summary: Summary, situation: Situation): readonly NextStep[] => {
  const all = leftAloneIn(summary.skipped)
  const left = all.filter(({ because }) => because.reason !== 'lost')
  if (left.length === all.length) return adviseRepair(left, summary, situation)
  const failBack = toFailBack('When every Region answers again, fail back', situation)
  return [...(left.length > 0 ? adviseRepair(left, summary, situation) : []), failBack]
}

const adviseRepair = (
  left: ReturnType<typeof leftAloneIn>,
  summary: Summary,
  situation: Situation,
): readonly NextStep[] => {
  const conditions = [...new Set(left.map(({ because }) => REASONS[because.reason].when))]
  const when = conditions.length === 1 ? conditions[0] : 'When they are running'
  const later = step(
    `${when}, ${summary.repair ? 'repair again' : 'repair it'}`,
    situation.repair(),
  )

  const skip = left.flatMap(({ clusterId, because: { reason, hsmIds } }) => {
    const hsms = summary.clusters.find((cluster) => cluster.clusterId === clusterId)?.hsms ?? 0
    return reason !== 'joining' && hsmIds.length < hsms ? hsmIds : []
  })
  if (skip.length === 0) return [later]
  const now = situation.repair({ skip: [...situation.typed('skip'), ...skip] })
  return [later, step(`Or repair its cluster now, without ${cutShort(skip, ', ', 1)}`, now)]
}
