import { absolutePath } from '../host/folders.js'
import { canAsk } from '../host/terminal/prompt.js'
import { journalDirectory } from '../rotation/journal/journal-directory.js'
import type { PendingRecord } from '../rotation/pending-record.js'
import { findRecords } from '../rotation/record-store.js'
import { readState } from '../rotation/status.js'
import { summarize } from '../rotation/summary.js'
import { secretSource } from '../secrets/secret-source.js'
import { checkStoreFile } from '../store/file-store.js'
import { type Finding, failedBy, failure, ok, skipped, warning } from './finding.js'
import { type Check, type Job, orNull } from './job.js'

/** Fetches each SECRET and forgets it. Doesn't prompt or run commands. */
export const checkSecrets: Check = ({ secrets }) => Promise.all(secrets.map(checkSecret))

const checkSecret = async ({ form, use }: Job['secrets'][number]): Promise<Finding> => {
  const { flag, what } = use
  if (form.kind === 'command') return skipped(flag, `the ${what} comes from a command, which doctor doesn't run`)
  if (form.kind === 'prompt') {
    if (canAsk()) return ok(flag, `will prompt for the ${what}`)
    return failure(flag, `can't prompt for the ${what} without a terminal`, 'Use env:NAME, file:PATH or command:CMD.')
  }
  let finding = ok(flag, `found the ${what}`)
  const warn = (text: string) => {
    finding = warning(flag, text.replace(/^Warning: /, ''))
  }
  try {
    await secretSource({ warn, mayAsk: () => false }).resolve(form, use)
    return finding
  } catch (error) {
    const failed = failedBy(flag, error)
    const willPrompt = canAsk() && (failed.code === 'SECRET_VARIABLE' || failed.code === 'SECRET_FILE')
    return willPrompt ? { ...failed, status: 'warning', message: `${failed.message}; a rotation will prompt` } : failed
  }
}

export const checkStore: Check = async (job, shared) => {
  if (job.store === null) return [skipped('store', 'no --store is given')]
  const store = await shared.store
  if (store !== null) {
    await store.checkWritable(job.users)
    return [ok(store.description, `can be read and written${store.onThisMachine ? '; back it up' : ''}`)]
  }
  if (job.store.form.kind === 'file') await checkStoreFile(absolutePath(job.store.form.path))
  return [skipped('store', "is writable, but wasn't opened, because doctor doesn't prompt for its key")]
}

/** Finds open rotations in the store, and in this host's journals. */
export const checkRotations: Check = async (job, shared) => {
  const journals = journalDirectory()
  const findings: Finding[] = []
  const store = await orNull(shared.store)
  const records = store === null ? [] : [...((await orNull(findRecords(store, job.users))) ?? [])]
  const inStore = new Set(records.map(({ rotationId }) => rotationId))
  for (const rotationId of await journals.list()) {
    try {
      const state = await readState(journals, rotationId)
      if (state !== null && !inStore.has(rotationId) && summarize(state).outcome === 'paused')
        records.push(state.record)
    } catch (error) {
      findings.push({ ...failedBy(rotationId, error), status: 'warning' })
    }
  }
  for (const { rotationId, users } of records.filter((record) => isOnClusters(record, job))) {
    const status = `${job.commandFor('rotate status', rotationId)}   see where it is`
    const resume = `${job.commandFor('rotate resume', rotationId)}   if it's paused, continue it`
    findings.push(
      inStore.has(rotationId)
        ? warning(rotationId, `is still open for ${users.join(', ')}, so a new rotation can't start`, status, resume)
        : warning(rotationId, "hasn't ended, according to this host's journal", status),
    )
  }
  return findings.length > 0 ? findings : [ok('rotations', 'found none that is open')]
}

const isOnClusters = (record: PendingRecord, { clusters }: Job): boolean =>
  clusters.length === 0 || clusters.some((ref) => record.clusters.some(({ clusterId }) => clusterId === ref.clusterId))
