import { sessionOf } from '../aws/caller.js'
import { checkClock, checkCredentials, checkLock, checkNotify, checkPermissions, identitiesOf } from './aws-checks.js'
import { checkCertificates } from './certificate-check.js'
import { checkClientConfig, checkClusters, checkReach, checkUtility } from './cluster-checks.js'
import { type Finding, failedBy, failure } from './finding.js'
import { checkEnvironment, checkFolders, checkTerminal } from './host-checks.js'
import { type Check, type Job, startShared } from './job.js'
import { checkRotations, checkSecrets, checkStore } from './password-checks.js'

/** In the order in which they are shown. The keys are a contract for scripts. */
const CHECKS = {
  terminal: checkTerminal,
  environment: checkEnvironment,
  folders: checkFolders,
  secrets: checkSecrets,
  store: checkStore,
  rotations: checkRotations,
  utility: checkUtility,
  config: checkClientConfig,
  certificate: checkCertificates,
  clock: checkClock,
  credentials: checkCredentials,
  permissions: checkPermissions,
  lock: checkLock,
  notify: checkNotify,
  cluster: checkClusters,
  reach: checkReach,
} as const satisfies Record<string, Check>

export type CheckId = keyof typeof CHECKS

export interface Checked extends Finding {
  readonly id: CheckId
}

/** Longer than lockstep waits for a Region. */
const LIMIT_MS = 45_000

/** Runs all checks at once. They change nothing, and log in to no HSM. */
export const runChecks = async (job: Job): Promise<readonly Checked[]> => {
  // A profile may prompt for an MFA code, which mustn't count against the limit.
  await Promise.allSettled(identitiesOf(job).map((identity) => sessionOf(identity)))
  const shared = startShared(job)
  const results = (Object.keys(CHECKS) as CheckId[]).map(async (id) =>
    (await settle(id, CHECKS[id](job, shared), LIMIT_MS)).map((finding) => ({ id, ...finding })),
  )
  return (await Promise.all(results)).flat()
}

/** Turns a check that throws or takes too long into a failure, so that it hides no other. */
export const settle = (id: CheckId, check: ReturnType<Check>, limitMs: number): ReturnType<Check> =>
  new Promise((resolve) => {
    const timer = setTimeout(resolve, limitMs, [failure(id, `didn't finish within ${limitMs / 1000} s`, 'Try again.')])
    check.then(resolve, (error: unknown) => resolve([failedBy(id, error)])).finally(() => clearTimeout(timer))
  })
