import type { UserKey } from '../common/hsm-user.js'
import type { ClusterId } from '../common/ids.js'
import { readRotations } from '../rotation/history.js'
import type { Journals } from '../rotation/journal/journal.js'
import type { PendingRecord } from '../rotation/pending-record.js'
import { ProblemError } from '../rotation/problem.js'
import { findRecords } from '../rotation/record-store.js'
import type { Store } from '../store/store.js'

interface Sources {
  /** Without it, only this machine's journals are read. */
  readonly store: Store | null
  /** Whose secrets to read, besides those that the store lists. */
  readonly users: readonly UserKey[]
  readonly journals: Journals
  readonly warn: (text: string) => void
}

/**
 * A replicated user could bring back a password that an open rotation has already replaced.
 * @throws {ProblemError} `ROTATION_IN_PROGRESS`
 */
export const refuseOpenRotation = async (clusterIds: readonly ClusterId[], sources: Sources): Promise<void> => {
  const { store, users } = sources
  const records =
    store === null ? await openInJournals(sources) : await findRecords(store, [...users, ...(await store.users())])
  const open = records.find(({ clusters }) => clusters.some(({ clusterId }) => clusterIds.includes(clusterId)))
  if (open === undefined) return
  throw new ProblemError({ code: 'ROTATION_IN_PROGRESS', rotationId: open.rotationId, user: open.users[0] as UserKey })
}

const openInJournals = async ({ journals, warn }: Sources): Promise<readonly PendingRecord[]> =>
  (await readRotations(journals, warn)).filter(({ begun, finished }) => begun && !finished).map(({ record }) => record)
