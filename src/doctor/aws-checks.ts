import type { AwsAccess } from '../aws/access.js'
import { callerOf, sessionOf } from '../aws/caller.js'
import { clockAhead } from '../aws/clock.js'
import { type DiscoveryProblem, isGap, problemAdvice } from '../clusters/discovery/region-problems.js'
import { identitiesIn, scopeForClusters } from '../clusters/discovery/scope.js'
import { groupBy } from '../common/group-by.js'
import type { RegionName } from '../common/ids.js'
import { cutShort } from '../common/text.js'
import { type Finding, failedBy, failure, ok, skipped, warning } from './finding.js'
import type { Check, Job } from './job.js'

/** `Date` headers have whole seconds, and an answer takes time. */
const TOLERATED_S = 5
/** Source: AWS Identity and Access Management, "Signature Version 4". */
const REJECTED_S = 5 * 60
/** A rotation needs AWS until its last step. */
const ENOUGH_MS = 30 * 60_000

export const defaultRegion = (): RegionName | null =>
  (process.env['AWS_REGION'] || process.env['AWS_DEFAULT_REGION'] || null) as RegionName | null

export const checkClock: Check = async (job) => {
  const ahead = Math.round((await clockAhead(identitiesOf(job)[0] ?? { profile: null })) / 1000)
  const seconds = Math.abs(ahead)
  if (seconds <= TOLERATED_S) return [ok('clock', 'agrees with AWS')]
  const message = `is ${seconds} s ${ahead > 0 ? 'behind' : 'ahead of'} AWS, which allows ${REJECTED_S} s`
  return [
    (seconds < REJECTED_S ? warning : failure)('clock', message, 'sudo timedatectl set-ntp true   synchronize it'),
  ]
}

export const identitiesOf = ({ scope, clusters }: Job): readonly AwsAccess[] =>
  identitiesIn(scopeForClusters(scope, clusters)).map((identity) => ({
    ...identity,
    region: clusters[0]?.region ?? scope.regions[0],
    endpointUrl: scope.endpointUrl,
  }))

export const checkCredentials: Check = (job) =>
  Promise.all(
    identitiesOf(job).map(async (identity) => {
      const through = [identity.profile && `profile ${identity.profile}`, identity.roleArn].filter(Boolean).join(', ')
      const subject = through === '' ? 'AWS credentials' : `AWS credentials (${through})`
      try {
        const { endsAt, isRenewed } = await sessionOf(identity)
        const leftMs = endsAt === null || isRenewed ? ENOUGH_MS : endsAt.getTime() - Date.now()
        const renew = 'Renew them, or use a --profile that renews itself.'
        if (leftMs < 0) return failure(subject, `expired at ${endsAt?.toISOString()}`, renew)
        const arn = await callerOf(identity)
        if (leftMs >= ENOUGH_MS) return ok(subject, arn)
        return warning(subject, `expire in ${Math.floor(leftMs / 60_000)} min (${arn})`, renew)
      } catch (error) {
        return failedBy(subject, error)
      }
    }),
  )

export const checkPermissions: Check = async (_, shared) => {
  const discovery = await shared.discovery
  if (discovery === null) return []
  const gaps = discovery.problems.filter(isGap)
  if (gaps.length === 0) return [ok('CloudHSM API', 'answers every call')]
  const alike = groupBy(gaps, ({ operation, profile, named, error }) => [operation, profile, named, error].join())
  return [...alike.values()].map(unanswered)
}

const unanswered = (problems: readonly [DiscoveryProblem, ...DiscoveryProblem[]]): Finding => {
  const [{ operation, profile, named, error }] = problems
  const where = `${cutShort(problems.map(({ region }) => region))}${profile === null ? '' : ` (profile ${profile})`}`
  // Equal certificates can identify a clone without its backup.
  return (named && operation === 'DescribeClusters' ? failure : warning)(
    `cloudhsm:${operation}`,
    `failed in ${where}: ${error}`,
    ...problemAdvice(problems),
    'To see the IAM policy that this job needs, add --print-policy.',
  )
}

export const checkLock: Check = async ({ lock, clusters }) => {
  if (lock === null) return [skipped('lock', "without --lock, other hosts don't see this host's locks")]
  const { checkLockTable } = await import('../locks/dynamodb/lock-table.js')
  const clusterIds = clusters.map(({ clusterId }) => clusterId)
  await checkLockTable(lock, clusterIds)
  return [ok(`dynamodb:${lock.table}`, 'can be read and written')]
}

/** Sends no notification. A rotation doesn't depend on them, so a problem is only a warning. */
export const checkNotify: Check = async ({ notifying }) => {
  if (notifying.forms.length === 0) return []
  const { checkReceivers } = await import('../notifications/open-receivers.js')
  const reached = await checkReceivers(notifying)
  if (reached.length === 0) return [skipped('notify', "doctor doesn't run commands")]
  return reached.map(({ name, error }) =>
    error === null ? ok(name, 'is reachable') : warning(name, error.message, ...error.next),
  )
}
