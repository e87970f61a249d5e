// The final screens of `dr failover` and `dr failback`.

import type { Finding } from '../../advice/findings.js'
import { stepLines } from '../../advice/step.js'
import { groupBy } from '../../common/maps.js'
import { counted, formatList } from '../../common/text.js'
import type { Failback } from '../../dr/failback.js'
import type { Failover } from '../../dr/failover-result.js'
import type { Recovery } from '../../dr/recovery.js'
import type { RemainingRegion } from '../../dr/remaining-region.js'
import { type Line, labeled, marked, withMark } from '../lines.js'
import { paint, type Verdict } from '../style.js'
import { listWorkingRegions, renderFindings, withOwnRemedies } from './check.js'
import type { EndingView } from './ending.js'
import { qualifiesVerdict, wasCarriedOut } from './ending.js'
import { detailsOfChange } from './results.js'

const MOVE_TRAFFIC = 'Once the applications run, move the traffic back.'

/** @param verbose whether to show each finding's remedy, and how to create a cluster that isn't needed */
export function failoverView(verbose = false): EndingView<Failover> {
  return {
    details: (failover, isOneOfSeveral) =>
      wasCarriedOut(failover)
        ? detailsOfFailover(failover, isOneOfSeveral, verbose)
        : [
            renderFindings(
              failover.findings.filter(({ code }) => code === 'FAILED_OVER' && !isOneOfSeveral),
            ),
          ],
    verdict: verdictOnFailover,
    columns: ['LOGINS WORK IN', 'DETAIL'],
    cells: (failover) => [listWorkingRegions(failover) || 'no Region', reasonOfRecovery(failover)],
  }
}

/** @param verbose whether to show each finding's remedy */
export function failbackView(verbose = false): EndingView<Failback> {
  return {
    details({ family, change, findings, next }, isOneOfSeveral) {
      if (change?.error) return [detailsOfChange(change, isOneOfSeveral)]
      const shown = withOwnRemedies(findings, next, verbose)
      return [renderAboveVerdict(shown, isOneOfSeveral ? `${family}: ` : '')]
    },
    verdict: verdictOnFailback,
    summary(failbacks) {
      const names = formatList(failbacks.filter(listReturned).map(({ family }) => family))
      return names ? [marked('ok', `Failed back ${names}. ${MOVE_TRAFFIC}`)] : []
    },
    columns: ['SEND TRAFFIC TO', 'DETAIL'],
    cells: (failback) => [
      listReturned(failback) || '-',
      failback.reason ?? failback.error?.text.headline ?? describeKeys(failback),
    ],
  }
}

/** Says in one line whether applications can use a Region. */
export function verdictOnRemaining({ region, condition }: RemainingRegion): Verdict {
  switch (condition) {
    case 'works':
      return {
        tone: 'ok',
        text: `${region} works: a login succeeded with the password that its applications get`,
      }
    case 'refuses':
    case 'degraded':
      return {
        tone: 'failed',
        text: `${region} doesn't work: a login with the current password failed`,
      }
    case 'without-keys':
      return { tone: 'failed', text: `${region} doesn't work: its user sees no key` }
    case 'stopped':
      return {
        tone: 'warning',
        text: `${region} doesn't work yet: a password change is unfinished there`,
      }
    case 'cold':
      return { tone: 'warning', text: `${region} is cold: it has no HSMs yet` }
    case 'unreachable':
    case 'untried':
      return { tone: 'unknown', text: `can't tell whether ${region} works` }
  }
}

function reasonOfRecovery({ outcome, error, findings, regions }: Recovery): string {
  if (outcome === 'done') return ''
  const cause = error?.text ?? findings.find(({ severity }) => severity !== 'note')?.message
  const isCold = regions.length > 0 && regions.every(({ hsms }) => hsms === 0)
  return cause?.headline ?? (isCold ? 'only cold Regions are left' : '')
}

function detailsOfFailover(
  failover: Failover,
  isOneOfSeveral: boolean,
  verbose: boolean,
): Line[][] {
  const { family, regions, needsCluster, findings, error, change, next } = failover
  const prefix = isOneOfSeveral ? `${family}: ` : ''
  const shown = withOwnRemedies(findings, next, verbose).filter(({ code }) => code !== error?.code)
  const label = change?.error ? paint('warning', 'Paused:') : paint('failed', 'Error:')
  const unused = regions
    .filter(({ hsms, started }) => hsms === 0 && !started)
    .map(({ region }) => region)
  const offersStart = !isOneOfSeveral && unused.length > 0 && unused.length < regions.length
  return [
    ...(needsCluster || verbose
      ? regions.map(({ create }) => create.flatMap((step) => stepLines(step)))
      : []),
    renderAboveVerdict(shown, prefix),
    error ? labeled(label, error.text.withPrefix(prefix)) : [],
    offersStart && !needsCluster
      ? [
          `If you need ${formatList(unused, 'or')} too, add --start with its name, and don't use --all.`,
        ]
      : [],
  ]
}

function verdictOnFailover(failover: Failover): Line[] {
  const { family, outcome, lost, regions } = failover
  const without = lost.length > 0 ? ` without ${formatList(lost)}` : ''
  if (outcome === 'done')
    return [
      marked(
        'ok',
        `${family} works${without}: a login succeeded in ${listWorkingRegions(failover)}`,
      ),
    ]
  const verdicts = regions.map(verdictOnRemaining)
  return [`The failover of ${family} isn't complete:`, ...verdicts.map(withMark)]
}

function renderAboveVerdict(findings: readonly Finding[], prefix: string): Line[] {
  const above = findings.filter((finding) => !qualifiesVerdict(finding))
  return renderFindings(above.map((one) => ({ ...one, message: one.message.withPrefix(prefix) })))
}

function verdictOnFailback(failback: Failback): Line[] {
  const { family, outcome, error, isOver, returned } = failback
  if (outcome === 'up-to-date')
    return [marked('ok', `${family} isn't failed over, so lockstep has checked nothing`)]
  if (error)
    return isOver
      ? []
      : [marked('warning', `${family} is still failed over. Leave the traffic where it is.`)]
  const where = returned.length > 0 ? ` to ${formatList(returned)}` : ''
  const working = listReturned(failback)
  return [
    marked('ok', `${family} has failed back${where}: ${describeKeys(failback)}`),
    ...(working ? [`Logins work in ${working}. ${MOVE_TRAFFIC}`] : []),
  ]
}

function listReturned({ regions, returned }: Failback): string {
  return listWorkingRegions({ regions: regions.filter(({ region }) => returned.includes(region)) })
}

function describeKeys({ keys, regions, findings }: Failback): string {
  const copied = keys.filter(({ result }) => result === 'copied')
  const sums = [...groupBy(copied, ({ region }) => region)].map(
    ([region, alike]) => `${counted(alike.length, 'key')} to ${region}`,
  )
  if (sums.length > 0) return `copied ${formatList(sums)}`
  const hasLeftOut = findings.some(({ severity }) => severity !== 'note')
  const wasCompared = !hasLeftOut && regions.some((region) => region.keys !== null)
  return wasCompared && keys.length === 0 ? 'no key was missing' : 'no key was copied'
}
