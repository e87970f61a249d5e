import type { AwsAccess } from '../aws/access.js'
import { callerOf, sessionOf } from '../aws/caller.js'
import { clockAhead } from '../aws/clock.js'
import { ApiFailure, failureOf } from '../aws/failure.js'
import type { SignIn } from '../aws/sign-in/credentials.js'
import { isGap } from '../clusters/discovery/region-problems.js'
import { groupBy } from '../common/group-by.js'
import { checkLockTable } from '../locks/dynamodb/lock-table.js'
import { notifiesOnlyIn } from '../notifications/notify-form.js'
import { checkReceivers } from '../notifications/open-receivers.js'
import { caught, type Finding, failure, type Identity, notChecked, ok, warning } from './finding.js'
import { type Check, identitiesOf, mainIdentity } from './job.js'

/** `Date` headers have whole seconds, and an answer takes time. */
const TOLERATED_S = 5
/** Source: AWS Identity and Access Management, "Signature Version 4". */
const REJECTED_S = 5 * 60
/** A rotation needs AWS until its last step. */
const ENOUGH_MS = 30 * 60_000

export const checkClock: Check = async (job) => {
  const aheadMs = await clockAhead(job.aws.signIn, mainIdentity(job)).catch((error: Error) => error)
  if (aheadMs instanceof Error) {
    // Without clusters, no other check reports that CloudHSM's API is unreachable.
    if (job.clusters.length === 0) return [failure(caught(aheadMs))]
    return [notChecked({ code: 'CLOCK_UNKNOWN', failure: failureOf(aheadMs) })]
  }
  const seconds = Math.abs(Math.round(aheadMs / 1000))
  if (seconds <= TOLERATED_S) return [ok({ code: 'CLOCK_AGREES' })]
  const finding = seconds < REJECTED_S ? warning : failure
  return [
    finding({ code: 'CLOCK_DIFFERS', seconds, isBehind: aheadMs > 0, allowedSeconds: REJECTED_S }),
  ]
}

export const checkCredentials: Check = async (job, shared) => {
  const checks = identitiesOf(job).map((access) =>
    checkIdentity(job.aws.signIn, access).catch((error: unknown) => {
      const fact = caught(error)
      return failure(fact.code === 'AWS_FAILED' ? { ...fact, identity: identityOf(access) } : fact)
    }),
  )
  // The next check reports that, as the problem that would stop a start.
  const hasNone = await shared.discovery.then(
    () => false,
    ({ code }) => code === 'NO_CREDENTIALS',
  )
  return hasNone ? [] : Promise.all(checks)
}

const identityOf = ({ profile, roleArn }: AwsAccess): Identity =>
  roleArn === undefined ? { profile } : { profile, roleArn }

const checkIdentity = async (signIn: SignIn, access: AwsAccess): Promise<Finding> => {
  const identity = identityOf(access)
  const { endsAt, isRenewed } = await sessionOf(signIn, access)
  if (endsAt !== null && !isRenewed) {
    const leftMs = endsAt.getTime() - Date.now()
    if (leftMs < 0)
      return failure({ code: 'CREDENTIALS_EXPIRED', identity, at: endsAt.toISOString() })
    if (leftMs < ENOUGH_MS) return warning({ code: 'CREDENTIALS_EXPIRING', identity, leftMs })
  }
  try {
    return ok({ code: 'CREDENTIALS_VALID', identity, caller: await callerOf(signIn, access) })
  } catch (error) {
    // A rotation works without a route to STS.
    if (!(error instanceof ApiFailure) || error.kind !== 'unreachable') throw error
    return notChecked({ code: 'CALLER_UNKNOWN', identity, failure: failureOf(error) })
  }
}

export const checkPermissions: Check = async (_, shared) => {
  const discovery = await shared.discovery
  if (discovery === null) return []
  const gaps = discovery.problems.filter(isGap)
  if (gaps.length === 0) return [ok({ code: 'CLUSTERS_LISTED' })]
  // Equal certificates can identify a clone without its backup.
  const byEffect = groupBy(
    gaps,
    ({ named, operation }) => named && operation === 'DescribeClusters',
  )
  return [...byEffect].map(([stopsStart, problems]) => {
    const finding = stopsStart ? failure : warning
    return finding({ code: 'CLUSTERS_NOT_LISTED', problems })
  })
}

export const checkLock: Check = async ({ aws, lock, clusters }) => {
  if (lock === null) return []
  const clusterIds = clusters.map(({ clusterId }) => clusterId)
  if (!(await checkLockTable(aws, lock, clusterIds)))
    return [notChecked({ code: 'LOCK_TABLE_NOT_TRIED' })]
  return [ok({ code: 'LOCK_TABLE_USABLE', table: lock.table })]
}

/** Sends no notification. A rotation doesn't depend on them, so a problem is only a warning. */
export const checkNotify: Check = async ({ sources, notifying }) => {
  if (notifying.forms.length === 0) return []
  const results = await checkReceivers(sources, notifying)
  const findings = results.map(({ name: receiver, problem }) =>
    problem === null
      ? ok({ code: 'RECEIVER_REACHED', receiver })
      : warning({ code: 'RECEIVER_FAILED', receiver, problem }),
  )
  if (results.length === notifying.forms.length) return findings
  return [...findings, notChecked({ code: 'RECEIVER_NOT_RUN' })]
}

/** Warns if a failover from the source's Region couldn't notify. */
export const checkNotifyRegion: Check = async ({ notifying }, shared) => {
  const [region, ...others] = new Set((await shared.clusters).map((cluster) => cluster.region))
  if (region === undefined || others.length === 0) return []
  if (!notifiesOnlyIn(notifying.forms, region)) return []
  return [warning({ code: 'RECEIVERS_IN_ONE_REGION', region })]
}
