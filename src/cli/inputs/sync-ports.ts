import { formatAccount } from '../../aws/location.js'
import type { Cluster } from '../../clusters/cluster.js'
import { findAccount, findLocations, openAws } from '../../clusters/open-aws.js'
import { EXIT, LockstepError } from '../../common/errors.js'
import type { UserKey } from '../../common/hsm-user.js'
import { checkStateFolder } from '../../host/folders.js'
import { canAsk } from '../../host/terminal/prompt.js'
import { confirm } from '../../host/terminal/question.js'
import type { HsmClient } from '../../hsm/hsm-client.js'
import type { Target } from '../../hsm/target.js'
import { LoginGate } from '../../locks/failed-logins/login-gate.js'
import { secretSource } from '../../secrets/secret-source.js'
import { refuseOpenRotation, type SyncPorts } from '../../users/sync.js'
import { formatCommand } from '../advice/command-line.js'
import type { Output } from '../base-command.js'
import { messageOf, noting } from '../catalog/catalog.js'
import { stopOnInterrupt } from '../graceful-stop.js'
import type { FlagValues } from '../options/flags.js'
import { noticeOf } from '../progress/notices.js'
import { renderSyncPlan } from '../views/users.js'
import { readAdmins, resolveAdmins } from './admins.js'
import { currentAws } from './aws.js'
import { discoveryScope, namedClusters } from './clusters.js'
import { rotationState } from './locks.js'
import { openStore } from './open-store.js'
import { readApprovals } from './signing.js'

interface Scope {
  readonly client: HsmClient
  readonly clusters: readonly Cluster[]
  /** The origins and destinations. */
  readonly targets: readonly Target[]
  /** Those whose secrets may have a pending record. */
  readonly users: readonly UserKey[]
}

/** Fetches the secrets of `users sync`, then listens for Ctrl-C. */
export const openSyncPorts = async (
  flags: FlagValues<'users sync'>,
  { client, clusters: listed, targets, users }: Scope,
  output: Output,
): Promise<SyncPorts> => {
  const { note, line } = output
  const clusters = namedClusters(flags)
  const used = clusters.filter(({ clusterId }) =>
    targets.some((target) => target.clusterId === clusterId),
  )
  const admins = readAdmins(flags, used, clusters)
  const openApprovals = await readApprovals(flags, { clusters, admins, users: [] })
  await checkStateFolder()
  const { locks, failedLogins, journals, clock } = await rotationState(flags, client.utility, note)
  const adminOf = await resolveAdmins(admins, secretSource(currentAws()))
  const use = { family: line.family, users, mayCreate: false, note }
  const store = flags.store === undefined ? null : await openStore(flags, use).catch(nullIfMissing)

  const signal = stopOnInterrupt(
    () => note('Finishing the current command. To exit now, press Ctrl-C again.'),
    () => exitNow(output),
  )
  return {
    client,
    clock,
    locks,
    adminOf,
    signal,
    gate: new LoginGate(failedLogins, {
      lockoutLimit: flags['lockout-limit'],
      retry: flags['retry'],
      now: clock.now,
    }),
    approvals: openApprovals({
      describe: messageOf,
      rotationId: null,
      signal,
      async onEvent(event) {
        const notice = noticeOf(clock.now().toISOString(), event)
        if (notice !== null) note(notice)
      },
    }),
    refuseOpenRotation: (clusterIds) =>
      refuseOpenRotation(clusterIds, { store, journals, users, notify: noting(note) }),
    async confirm(plan) {
      if (flags.yes) return true
      note(renderSyncPlan(plan, await findAccounts(flags, listed), output.verbose).join('\n'))
      return canAsk() ? confirm("You won't be able to roll back. Continue?") : null
    },
  }
}

/** The AWS accounts of these clusters, as the plan names them. */
export const findAccounts = async (
  flags: FlagValues<'AWS' | 'CLUSTERS'>,
  clusters: readonly Cluster[],
): Promise<string[]> => {
  const aws = await openAws(currentAws(), await discoveryScope(flags), namedClusters(flags))
  const known = await Promise.all(
    clusters.map(async (cluster) => ({ ...cluster, account: await findAccount(aws, cluster) })),
  )
  const locations = await findLocations(aws, known, { secret: null, lock: null })
  return [...new Set(locations.clusters.map(formatAccount))]
}

/** A family has no store file before its first rotation. */
const nullIfMissing = (error: unknown): null => {
  if (error instanceof LockstepError && error.code === 'STORE_MISSING') return null
  throw error
}

const exitNow = ({ logError, line }: Output): never => {
  const message = 'interrupted\nThe user may have been replicated to some HSMs.'
  const next = [{ text: 'To finish, run', command: formatCommand(line, line.command) }]
  logError({ code: 'INTERRUPTED', message, next })
  return process.exit(EXIT.issues)
}
