import { accountOf, parseResource } from '../aws/access.js'
import { sessionOf } from '../aws/caller.js'
import { type AwsLocations, NO_LOCATIONS } from '../aws/location.js'
import { regionFor } from '../aws/regions.js'
import { TimedOut, within } from '../aws/timeout.js'
import { findLocations, openAws } from '../clusters/open-aws.js'
import { groupBy } from '../common/group-by.js'
import type { ClusterId, RegionName } from '../common/ids.js'
import {
  checkClock,
  checkCredentials,
  checkLock,
  checkNotify,
  checkPermissions,
} from './aws-checks.js'
import { checkCertificates } from './certificate-check.js'
import { checkClusters, checkUtility, formatUtility } from './cluster-checks.js'
import { type Finding, failedBy, failure } from './finding.js'
import {
  checkEnvironment,
  checkState,
  checkStoreFolder,
  checkTemp,
  checkTerminal,
} from './host-checks.js'
import {
  type Check,
  explained,
  identitiesOf,
  type Job,
  mainIdentity,
  orNull,
  type Shared,
  startShared,
} from './job.js'
import { checkJournals, checkSecrets, checkStore } from './password-checks.js'

/** By group, in the order in which they are shown. The keys are a contract for scripts. */
const CHECKS = {
  host: {
    terminal: checkTerminal,
    environment: checkEnvironment,
    state: checkState,
    temp: checkTemp,
  },
  secrets: {
    secrets: checkSecrets,
    store: checkStore,
    'store-folder': checkStoreFolder,
    journals: checkJournals,
  },
  utility: { utility: checkUtility, certificate: checkCertificates },
  aws: {
    clock: checkClock,
    credentials: checkCredentials,
    permissions: checkPermissions,
    lock: checkLock,
  },
  notifications: { notify: checkNotify },
  clusters: { clusters: checkClusters },
} as const satisfies Record<string, Record<string, Check>>

export type CheckGroup = keyof typeof CHECKS

export interface Checked extends Finding {
  readonly group: CheckGroup
  readonly id: string
}

export interface Diagnosis {
  readonly checks: readonly Checked[]
  readonly locations: AwsLocations
  /** For example `CloudHSM CLI 5.17.1`. */
  readonly utility: string
}

/** Longer than a plan waits for a Region and then for an HSM. */
const LIMIT_MS = 120_000

/** Runs all checks at once. They change only the state folder, and log in to no HSM. */
export const runChecks = async (job: Job): Promise<Diagnosis> => {
  // A profile may prompt for an MFA code, which mustn't count against the limit.
  await Promise.allSettled(identitiesOf(job).map((identity) => sessionOf(job.aws.signIn, identity)))
  const shared = startShared(job)
  const run = (check: Check) =>
    check(job, shared).catch((error: unknown) => Promise.reject(explained(job, error)))
  const results = (Object.keys(CHECKS) as CheckGroup[]).flatMap((group) =>
    Object.entries(CHECKS[group]).map(async ([id, check]) => {
      return (await settle(id, run(check), LIMIT_MS)).map((finding) => ({ group, id, ...finding }))
    }),
  )
  // One cause, such as missing credentials, fails several checks.
  const distinct = groupBy((await Promise.all(results)).flat(), ({ message }) => message)
  return {
    checks: [...distinct.values()].map(([first]) => first),
    locations: (await orNull(locate(job, shared))) ?? NO_LOCATIONS,
    utility: formatUtility(await orNull(shared.utility), await orNull(shared.version)),
  }
}

/** Turns a check that throws or takes too long into a failure, so that it hides no other. */
export const settle = (id: string, check: ReturnType<Check>, limitMs: number): ReturnType<Check> =>
  within(limitMs, () => check).catch((error: unknown) => [
    error instanceof TimedOut
      ? failure(`the ${id} check didn't finish in ${limitMs / 1000} s`)
      : failedBy(id, error),
  ])

/** If AWS lists none of the clusters, it shows the account in which lockstep looked. */
const locate = async (job: Job, shared: Shared): Promise<AwsLocations> => {
  const aws = await openAws(job.aws, job.scope, job.clusters)
  const listed = await shared.clusters
  const identity = mainIdentity(job)
  const searched = {
    ...identity,
    clusterId: '' as ClusterId,
    region: (await regionFor(identity)) as RegionName,
  }
  const clusters = (listed.length > 0 ? listed : [searched]).map(
    async ({ clusterId, region, profile, roleArn }) => {
      return {
        clusterId,
        region,
        profile,
        account: accountOf(roleArn ?? (await aws.callerAt({ profile, region }))),
      }
    },
  )
  const secret = job.store?.form.kind === 'secretsmanager' ? parseResource(job.store.form.id) : null
  return findLocations(aws, await Promise.all(clusters), { secret, lock: job.lock })
}
