import type { Check, Look } from './check.js'
import { checkCertificates } from './checks/certificates.js'
import { checkClock } from './checks/clock.js'
import { checkClusters } from './checks/clusters.js'
import { checkConfiguration } from './checks/configuration.js'
import { checkEnvironment } from './checks/environment.js'
import { checkFolders } from './checks/folders.js'
import { checkIdentity } from './checks/identity.js'
import { checkJournals } from './checks/journals.js'
import { checkLock } from './checks/lock.js'
import { checkLogs } from './checks/logs.js'
import { checkNotify } from './checks/notify.js'
import { checkPermissions } from './checks/permissions.js'
import { checkReach } from './checks/reach.js'
import { checkSecrets } from './checks/secrets.js'
import { checkSession } from './checks/session.js'
import { checkStore } from './checks/store.js'
import { checkTerminal } from './checks/terminal.js'
import { checkUtility } from './checks/utility.js'
import { type Finding, failedBy, failure } from './finding.js'
import { findClusters } from './found.js'
import type { Host, Job } from './host.js'
import { profilesOf } from './identities.js'

/** Every check, in the order in which it is told. */
const CHECKS = {
  terminal: checkTerminal,
  environment: checkEnvironment,
  folders: checkFolders,
  journals: checkJournals,
  secrets: checkSecrets,
  store: checkStore,
  utility: checkUtility,
  configuration: checkConfiguration,
  log: checkLogs,
  certificate: checkCertificates,
  clock: checkClock,
  identity: checkIdentity,
  session: checkSession,
  permissions: checkPermissions,
  lock: checkLock,
  cluster: checkClusters,
  reach: checkReach,
  notify: checkNotify,
} as const satisfies Record<string, Check>

/** Which check found something; a contract for scripts. */
export type CheckId = keyof typeof CHECKS

/** What one check found. */
export interface Checked extends Finding {
  readonly id: CheckId
}

/** More than AWS is waited for in a Region. */
const LONGEST_MS = 45_000

/**
 * Looks at everything at the same time, and changes nothing. What goes wrong in one check, or takes it too long, is its own
 * failure and hides no other.
 */
export const examineHost = async (job: Job, host: Host, longestMs = LONGEST_MS): Promise<readonly Checked[]> => {
  // Its time is its own: a person may be asked for a code, and has to look for the device.
  await Promise.allSettled(profilesOf(job).map((who) => host.sessionOf(who, job.scope)))
  const found = findClusters(job, host)
  const installed = found.then(({ utility }) => {
    const name = utility ?? 'cloudhsm-cli'
    return host.utility(name)
  })
  installed.catch(() => undefined)
  const look: Look = { job, host, found, installed }
  const all = Object.entries(CHECKS) as readonly [CheckId, Check][]
  const checked = all.map(async ([id, check]) =>
    (await inTime(id, check, look, longestMs)).map((one) => ({ id, ...one })),
  )
  return (await Promise.all(checked)).flat()
}

const inTime = async (id: CheckId, check: Check, look: Look, longestMs: number): Promise<readonly Finding[]> => {
  let timer: NodeJS.Timeout | undefined
  const tooLate = new Promise<readonly Finding[]>((resolve) => {
    const late = failure(id, `did not come to an end within ${longestMs / 1000} s`, ['the same command again'])
    timer = setTimeout(() => resolve([late]), longestMs)
  })
  try {
    return await Promise.race([check(look), tooLate])
  } catch (error) {
    return [failedBy(id, error)]
  } finally {
    clearTimeout(timer)
  }
}
