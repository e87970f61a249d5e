import type { AwsAccess } from '../aws/access.js'
import { callerOf, sessionOf } from '../aws/caller.js'
import { clockAhead } from '../aws/clock.js'
import { ApiFailure } from '../aws/failure.js'
import { isGap } from '../clusters/discovery/region-problems.js'
import type { Advice } from '../common/errors.js'
import { groupBy } from '../common/group-by.js'
import { type Finding, failedBy, failure, notChecked, ok, warning } from './finding.js'
import { type Check, explained, identitiesOf, type Job, mainIdentity } from './job.js'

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
    if (job.clusters.length === 0) return [failedCall(job, 'AWS', aheadMs)]
    if (!(aheadMs instanceof ApiFailure)) throw aheadMs
    return [notChecked(`the clock: ${job.awsWords.failure(aheadMs.failure)[0]}`)]
  }
  const seconds = Math.abs(Math.round(aheadMs / 1000))
  if (seconds <= TOLERATED_S) return [ok("the clock agrees with AWS's")]
  const message = `the clock is ${seconds} s ${aheadMs > 0 ? 'behind' : 'ahead of'} AWS, which allows ${REJECTED_S} s`
  const fix = { text: 'Synchronize it', command: 'sudo timedatectl set-ntp true' }
  return [(seconds < REJECTED_S ? warning : failure)(message, fix)]
}

export const checkCredentials: Check = async (job, shared) => {
  const checks = identitiesOf(job).map((identity) => {
    return checkIdentity(job, identity).catch((error) => failedCall(job, nameOf(identity), error))
  })
  // The next check reports that, with the message of `rotate start`.
  const hasNone = await shared.discovery.then(
    () => false,
    ({ code }) => code === 'NO_CREDENTIALS',
  )
  return hasNone ? [] : Promise.all(checks)
}

const nameOf = ({ profile, roleArn }: AwsAccess): string => {
  const name = [profile && `profile ${profile}`, roleArn].filter(Boolean).join(', ')
  return name === '' ? 'AWS credentials' : `AWS credentials (${name})`
}

const checkIdentity = async (job: Job, identity: AwsAccess): Promise<Finding> => {
  const { signIn } = job.aws
  const subject = nameOf(identity)
  const renew = 'Renew them, or use a --profile that renews itself.'
  const { endsAt, isRenewed } = await sessionOf(signIn, identity)
  const leftMs = endsAt === null || isRenewed ? ENOUGH_MS : endsAt.getTime() - Date.now()
  if (leftMs < 0) return failure(`${subject} expired at ${endsAt?.toISOString()}`, renew)
  if (leftMs < ENOUGH_MS)
    return warning(`${subject} expire in ${Math.floor(leftMs / 60_000)} min`, renew)
  try {
    return ok(`${subject} belong to ${await callerOf(signIn, identity)}`)
  } catch (error) {
    // A rotation works without a route to STS.
    if (!(error instanceof ApiFailure) || error.kind !== 'unreachable') throw error
    return notChecked(`the account of the ${subject}: ${job.awsWords.failure(error.failure)[0]}`)
  }
}

export const checkPermissions: Check = async (job, shared) => {
  const discovery = await shared.discovery
  if (discovery === null) return []
  const gaps = discovery.problems.filter(isGap)
  if (gaps.length === 0) return [ok('AWS lists the clusters and their backups')]
  // Equal certificates can identify a clone without its backup.
  const byEffect = groupBy(
    gaps,
    ({ named, operation }) => named && operation === 'DescribeClusters',
  )
  return [...byEffect].map(([stopsStart, problems]) => {
    const policy = { text: 'To see the IAM policy that you need', flags: { 'print-policy': true } }
    const advice = [
      ...job.awsWords.advice(problems),
      ...(problems.some((problem) => problem.failure.kind === 'denied') ? [policy] : []),
    ]
    return (stopsStart ? failure : warning)(
      job.awsWords.problems(problems, 3).join('\n'),
      ...advice,
    )
  })
}

export const checkLock: Check = async ({ aws, lock, clusters }) => {
  if (lock === null) return []
  const { checkLockTable } = await import('../locks/dynamodb/lock-table.js')
  const clusterIds = clusters.map(({ clusterId }) => clusterId)
  if (!(await checkLockTable(aws, lock, clusterIds)))
    return [notChecked('the lock table, because no cluster is named')]
  return [ok(`can read and write the lock table ${lock.table}`)]
}

/** Sends no notification. A rotation doesn't depend on them, so a problem is only a warning. */
export const checkNotify: Check = async ({ aws, notifying, explain }) => {
  if (notifying.forms.length === 0) return []
  const { checkReceivers } = await import('../notifications/open-receivers.js')
  const results = await checkReceivers(aws, notifying)
  const findings = results.map(({ name, problem }) => {
    if (problem === null) return ok(`reached ${name}`)
    const { message, next } = explain(problem)
    return warning(`can't notify ${name}: ${message}`, ...next)
  })
  if (results.length === notifying.forms.length) return findings
  return [...findings, notChecked("--notify, because doctor doesn't run its command")]
}

const failedCall = (job: Job, subject: string, error: unknown): Finding => {
  if (!(error instanceof ApiFailure)) return failedBy(subject, explained(job, error))
  const [message, ...advice] = job.awsWords.failure(error.failure)
  return failure(`${subject}: ${message}`, ...(advice.length > 0 ? advice : [adviceOn(error)]))
}

const adviceOn = ({ kind }: ApiFailure): Advice => {
  if (kind === 'unreachable')
    return 'Give this host a route to AWS, a VPC endpoint, or HTTPS_PROXY.'
  if (kind === 'failed') return 'Try again in a minute.'
  return { text: 'Test your AWS credentials', command: 'aws sts get-caller-identity' }
}
