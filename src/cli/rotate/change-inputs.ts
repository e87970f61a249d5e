import { isSkipped } from '../../clusters/choose-clusters.js'
import type { UtilityName } from '../../clusters/choose-utility.js'
import { type ClusterRef, showCluster } from '../../clusters/cluster.js'
import type { HsmUserRef } from '../../common/hsm-user.js'
import type { Owner } from '../../common/owner.js'
import { formatDuration } from '../../common/text.js'
import { checkStateFolder } from '../../host/folders.js'
import { canAsk } from '../../host/terminal/prompt.js'
import { confirm } from '../../host/terminal/question.js'
import { SEND_WITHIN_MS } from '../../rotation/engine/ownership.js'
import type { PendingRecord } from '../../rotation/record/pending-record.js'
import { changingClusters, type Scope } from '../../rotation/record/scope.js'
import { secretSource } from '../../secrets/secret-source.js'
import { readAdmins, resolveAdmins } from '../inputs/admins.js'
import { currentAws } from '../inputs/aws.js'
import { rotationState } from '../inputs/locks.js'
import { readApprovals } from '../inputs/signing.js'
import type { FlagValues } from '../options/flags.js'
import { formatTime } from '../progress/notices.js'
import type { Run } from '../progress/with-progress.js'
import type { RunFlags } from './engine-inputs.js'
import { hookCommands } from './hooks.js'

// What `start`, `resume` and `rollback` need in order to change passwords. `rotate plan` doesn't
// load it.

/** Reads who makes the change and who approves it, and fetches the admins' passwords. */
export const readAdminsAndApprovers = async (
  flags: RunFlags & FlagValues<'APPROVALS'>,
  scope: { clusters: readonly ClusterRef[]; skip: readonly string[]; users: readonly HsmUserRef[] },
) => {
  const { clusters, skip, users } = scope
  const included = clusters.filter((cluster) => !isSkipped(cluster, skip))
  const admins = readAdmins(flags, included, clusters)
  const openApprovals = await readApprovals(flags, { clusters, admins, users })
  const names = [...new Set(admins.map(({ user }) => user.name))]
  return {
    names,
    ports: { openApprovals, adminOf: await resolveAdmins(admins, secretSource(currentAws())) },
  }
}

/**
 * Journals, locks, failed logins and hooks.
 * @param scope for a record that comes from the store
 */
export const writingPorts = async (
  flags: RunFlags,
  utility: UtilityName,
  { listeners }: Run,
  scope?: Scope,
) => {
  await checkStateFolder()
  return {
    ...(await rotationState(flags, utility, (text) => listeners.note(text))),
    hooks: hookCommands(flags, listeners.beforeQuestion, scope),
  }
}

/** True with `--yes`, and null without a terminal. */
export const ask = async (flags: RunFlags, question: string): Promise<boolean | null> => {
  if (flags.yes) return true
  return canAsk() ? confirm(question) : null
}

export const askToTakeOver = async (flags: RunFlags, owner: Owner, { listeners }: Run) => {
  const { pid, user, host, since, responseTimeoutMs } = owner
  if (!flags.yes && !canAsk()) return null
  listeners.note(
    `Process ${pid} of ${user}@${host} has had this rotation since ${formatTime(since)}, and may still be running. A takeover first waits ${formatDuration(responseTimeoutMs + SEND_WITHIN_MS)} for its last command.`,
  )
  await listeners.beforeQuestion()
  return ask(flags, 'Take over, and stop it from changing anything more?')
}

/**
 * Null without a terminal. `--yes` doesn't count, because it was typed by a person who hadn't seen
 * this.
 */
export const askAboutScope = async (
  record: PendingRecord,
  { listeners }: Run,
): Promise<boolean | null> => {
  if (!canAsk()) return null
  listeners.note(
    [
      `No family says what rotation ${record.rotationId} may change. The store says:`,
      `  Users     ${record.users.join(', ')}`,
      `  Clusters  ${changingClusters(record).map(showCluster).join(', ')}`,
    ].join('\n'),
  )
  await listeners.beforeQuestion()
  return confirm('Change the passwords of these users on these clusters?')
}
