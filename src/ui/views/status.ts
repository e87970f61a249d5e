// A family's status as text, for `status` and the end of a change.

import type { StatusWithStep } from '../../check/status-report.js'
import type { Message } from '../../common/errors.js'
import { summarizeUsers } from '../../common/hsm-user.js'
import { distinctBy } from '../../common/maps.js'
import { foreignText } from '../../common/printable.js'
import { counted, formatDay, formatList, formatMinute } from '../../common/text.js'
import {
  type ClusterStatus,
  describeOutage,
  type GenerationStatus,
  type RegionStatus,
  type Status,
  WORST_FIRST,
} from '../../regions/status.js'
import { indented, type Line, marked, withMark } from '../lines.js'
import { paint, type Verdict } from '../style.js'
import { type Row, renderTable } from '../table.js'

/** How screens show the state of a Region. */
const STATES: Record<RegionStatus['state'], Verdict> = {
  current: { tone: 'ok', text: 'up to date' },
  empty: { tone: 'warning', text: 'not rotated' },
  behind: { tone: 'warning', text: 'behind' },
  pending: { tone: 'warning', text: 'pending' },
  skipped: { tone: 'warning', text: 'skipped' },
  lost: { tone: 'warning', text: 'lost' },
  changing: { tone: 'warning', text: 'changing' },
  unknown: { tone: 'unknown', text: 'unknown' },
}

/**
 * Renders a family's status, without the next step.
 * @param options.verdict replaces the first line, for a run that knows more than the state records
 */
export function renderStatus(status: Status, { verdict = verdictOn(status) } = {}): Line[] {
  const rows = status.regions.flatMap((region) => rowsOf(region, status))
  return [
    ...renderOutage(status),
    withMark(verdict),
    ...renderTable(['REGION', 'STATE', 'CLUSTER', 'HSMS', 'LAST ACCEPTED'], rows),
    ...errorsOf(status).flatMap(({ headline, details }) => [
      marked('failed', headline),
      ...indented(details),
    ]),
    ...factsOf(status),
  ]
}

/** Renders the lines with which a screen begins if its family is failed over. */
export function renderOutage({ family, outage }: Pick<Status, 'family' | 'outage'>): Line[] {
  if (outage === null) return []
  const { headline, details } = describeOutage(family, outage)
  return [marked('warning', headline), ...indented(details)]
}

/** Sorts families so that the one whose step is the most urgent comes last. */
export function byUrgency(families: readonly StatusWithStep[]): StatusWithStep[] {
  const order = ['current', ...WORST_FIRST.toReversed()]
  // A failback can wait, but not a Region that may have just been lost.
  const rankOf = ({ state, outage }: Status) =>
    order.indexOf(state) + (outage || state === 'unknown' ? order.length : 0)
  return families.toSorted((a, b) => rankOf(a) - rankOf(b))
}

/** Returns why Regions couldn't be read, and what is wrong with their secrets, without duplicates. */
function errorsOf({ regions }: Status): Message[] {
  const messages = regions
    .flatMap(({ error, secretErrors }) => error ?? secretErrors)
    .map(({ text }) => text)
  return distinctBy(messages, String)
}

/** Returns the headline of a status: the most serious problem, or else what was last verified. */
export function verdictOn({ family, state, regions, desired, history }: Status): Verdict {
  const { tone } = STATES[state]
  const where = nameRegions(regions, (region) => region.state === state)
  const stopped = nameRegions(regions, (region) => region.stopped)
  if (stopped !== '')
    return {
      tone: 'failed',
      text: `The applications of ${family} may be down in ${stopped}, where a password change is unfinished`,
    }
  if (state === 'unknown') return { tone, text: `Can't read the status of ${family} in ${where}` }
  if (state === 'changing')
    return { tone, text: `A password change of ${family} is unfinished in ${where}` }
  if (state === 'pending')
    return { tone, text: `A password change of ${family} hasn't reached ${where} yet` }
  if (state === 'behind') return { tone, text: `${family} needs a repair in ${where}` }
  const withBadSecret = nameRegions(regions, ({ secretErrors }) => secretErrors.length > 0)
  if (withBadSecret !== '')
    return { tone: 'warning', text: `A secret of ${family} needs attention in ${withBadSecret}` }
  if (desired === null) return { tone, text: `lockstep hasn't rotated ${family} yet` }
  const skipped = nameRegions(regions, (region) => region.state === 'skipped')
  if (skipped !== '')
    return {
      tone: 'warning',
      text: `${family} is up to date in ${where}, but you skipped ${skipped}`,
    }
  if (regions.some((region) => region.state === 'lost'))
    return { tone, text: `The password of ${family} is up to date in ${where}` }
  const running = regions.flatMap((region) => region.clusters).filter(({ hsms }) => hsms.length > 0)
  const joined = running.flatMap((cluster) => cluster.joined)
  if (joined.length > 0)
    return {
      tone: 'warning',
      text: `${family} has ${counted(joined.length, 'new HSM')} that lockstep hasn't verified`,
    }
  const [oldest] = running.flatMap(({ verified }) => verified?.at ?? []).sort()
  if (oldest === undefined) return { tone: 'warning', text: `${family} has no HSMs` }
  const hsms = counted(running.flatMap((cluster) => cluster.hsms).length, 'HSM')
  const verified = `verified ${summarizeUsers(desired.users)} on ${hsms} (${formatDay(oldest)})`
  const lastChange = history.find(({ generation }) => generation)
  const fact = lastChange?.kind === 'rollback' ? 'was rolled back' : 'is up to date'
  return { tone, text: `${family} ${fact}: ${verified}` }
}

/** Says which password a cluster accepted at its last recorded login, or why that isn't known. */
function verdictOnCluster(cluster: ClusterStatus, status: Status): Verdict {
  const { hsms, verified, refused } = cluster
  if (hsms.length === 0) return { tone: 'unknown', text: 'cold' }
  if (refused.length > 0) return { tone: 'failed', text: `refused ${summarizeUsers(refused)}` }
  if (verified === null) {
    const region = status.regions.find(({ clusters }) => clusters.includes(cluster))
    return {
      tone: 'unknown',
      text: region?.state === 'pending' ? 'not changed yet' : 'not known',
    }
  }
  const joined = cluster.joined.length
  if (joined > 0)
    return {
      tone: 'warning',
      text: `${nameOf(verified.generation, status)} on ${hsms.length - joined} of ${hsms.length} HSMs`,
    }
  const tone = verified.generation.id === status.desired?.id ? 'ok' : 'warning'
  return { tone, text: nameOf(verified.generation, status) }
}

/** Returns the sentences below the table of clusters: the password's dates, and facts about Regions. */
function factsOf(status: Status): string[] {
  const { desired, dueAt, regions } = status
  if (desired === null) return []
  const due =
    dueAt === null || status.state !== 'current' || status.outage
      ? ''
      : ` The next rotation is due on ${formatDay(dueAt)}.`
  const facts = [`The ${nameOf(desired, status)} dates from ${formatDay(desired.createdAt)}.${due}`]
  if (dueAt && status.outage) facts.push('Scheduled rotations are on hold until you fail back.')
  // Regions often have the same fact, so print each fact once, with all its Regions.
  for (const fact of new Set(regions.flatMap((region) => factsOfRegion(region, status)))) {
    const where = nameRegions(regions, (region) => factsOfRegion(region, status).includes(fact))
    facts.push(`In ${where}, ${fact}.`)
  }
  return facts
}

function rowsOf({ region, state, clusters }: RegionStatus, status: Status): Row[] {
  const start = [region, paint(STATES[state].tone, STATES[state].text)]
  if (clusters.length === 0) return [[...start, '-', '-', '-']]
  return clusters.map((cluster) => {
    if (cluster.hsms.length === 0) return [...start, cluster.clusterId, 'cold', '-']
    const { tone, text } = verdictOnCluster(cluster, status)
    return [...start, cluster.clusterId, String(cluster.hsms.length), paint(tone, text)]
  })
}

function factsOfRegion(
  { published, pausedBy, inUse, killed, clusters }: RegionStatus,
  status: Status,
): string[] {
  const facts: string[] = []
  if (inUse !== null)
    facts.push(
      `a run is still going, or was killed (${inUse.holder}). Scheduled rotations can't start before ${formatMinute(inUse.until)}`,
    )
  else if (killed !== null) facts.push(`a run was killed (${killed.holder})`)
  else if (pausedBy !== null && !['INTERRUPTED', 'PAUSE_REQUESTED'].includes(pausedBy))
    facts.push(`the change paused at the error ${pausedBy}`)
  if (published === 'other') facts.push("the secret has a password that lockstep didn't set")
  else if (published !== null && published.id !== status.desired?.id) {
    facts.push(`applications still get the ${nameOf(published, status)}`)
  }
  const joined = clusters.flatMap((cluster) => cluster.joined)
  if (joined.length > 0) facts.push(`AWS added ${formatList(joined)} after the last verified login`)
  const approvers = new Set(clusters.flatMap(({ verified }) => verified?.approvedBy ?? []))
  if (approvers.size > 0)
    facts.push(`${foreignText(formatList([...approvers]))} approved the last change`)
  return facts
}

/** Names a generation for people, by comparing it with the one that the family should have. */
export function nameOf({ id, createdAt }: GenerationStatus, { desired }: Status): string {
  if (desired === null || id === desired.id) return `${desired?.name ?? 'current'} password`
  return createdAt <= desired.createdAt ? 'previous password' : 'new password'
}

function nameRegions(
  regions: readonly RegionStatus[],
  matches: (region: RegionStatus) => boolean,
): string {
  if (regions.length > 1 && regions.every(matches)) return 'all Regions'
  return formatList(regions.filter(matches).map(({ region }) => region))
}
