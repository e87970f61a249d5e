import { accountOf, parseResource } from '../aws/access.js'
import { sessionOf } from '../aws/caller.js'
import { type AwsLocations, NO_LOCATIONS } from '../aws/location.js'
import { regionFor } from '../aws/regions.js'
import { TimedOut, within } from '../aws/timeout.js'
import { findLocations, openAws } from '../clusters/open-aws.js'
import type { ClusterId, RegionName } from '../common/ids.js'
import {
  checkClock,
  checkCredentials,
  checkLock,
  checkNotify,
  checkNotifyRegion,
  checkPermissions,
} from './aws-checks.js'
import { checkCertificates } from './certificate-check.js'
import { checkClusters, checkUtility } from './cluster-checks.js'
import { aboutThisHost, caught, type Finding, failure, type InstalledUtility } from './finding.js'
import {
  checkEnvironment,
  checkState,
  checkStoreFolder,
  checkTemp,
  checkTerminal,
} from './host-checks.js'
import {
  type Check,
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
  notifications: { notify: checkNotify, 'notify-region': checkNotifyRegion },
  clusters: { clusters: checkClusters },
} as const satisfies Record<string, Record<string, Check>>

export type CheckGroup = keyof typeof CHECKS

/** A finding, and the check that made it. */
export type Checked = Finding & { readonly group: CheckGroup; readonly id: string }

export interface Diagnosis {
  /** One cause, such as missing credentials, can be the finding of several checks. */
  readonly checks: readonly Checked[]
  readonly locations: AwsLocations
  readonly utility: InstalledUtility
}

/** Longer than a plan waits for a Region and then for an HSM. */
const LIMIT_MS = 120_000

/** Runs all checks at once. They change only the state folder, and log in to no HSM. */
export const runChecks = async (job: Job): Promise<Diagnosis> => {
  // A profile may prompt for an MFA code, which mustn't count against the limit.
  await Promise.allSettled(identitiesOf(job).map((identity) => sessionOf(job.aws.signIn, identity)))
  const shared = startShared(job)
  const results = (Object.keys(CHECKS) as CheckGroup[]).flatMap((group) =>
    Object.entries(CHECKS[group]).map(async ([id, check]) => {
      const findings = await settle(check(job, shared), LIMIT_MS)
      return findings.map((finding): Checked => ({ group, id, ...aboutThisHost(finding) }))
    }),
  )
  return {
    checks: (await Promise.all(results)).flat(),
    locations: (await orNull(locate(job, shared))) ?? NO_LOCATIONS,
    utility: {
      name: (await orNull(shared.utility)) ?? 'cloudhsm-cli',
      version: await orNull(shared.version),
    },
  }
}

/** Turns a check that throws or takes too long into a failure, so that it hides no other. */
export const settle = (check: ReturnType<Check>, limitMs: number): ReturnType<Check> =>
  within(limitMs, () => check).catch((error: unknown) => [
    failure(error instanceof TimedOut ? { code: 'TIMED_OUT', limitMs } : caught(error)),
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
