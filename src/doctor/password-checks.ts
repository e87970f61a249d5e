import { existsSync } from 'node:fs'
import { LockstepError } from '../common/errors.js'
import type { UserKey } from '../common/hsm-user.js'
import type { RegionName } from '../common/ids.js'
import type { Notify } from '../common/problems/problem.js'
import { refusalBehind } from '../common/recorded-problems.js'
import { absolutePath } from '../host/folders.js'
import { readRotations } from '../rotation/history/history.js'
import { journalDirectory } from '../rotation/journal/journal-directory.js'
import { readPasswords } from '../rotation/passwords/passwords.js'
import { secretsOf } from '../rotation/record/alternate.js'
import { secretSource } from '../secrets/secret-source.js'
import { checkStoreFile } from '../store/file-store.js'
import type { Store } from '../store/store.js'
import { caught, type Finding, failure, notChecked, ok, warning } from './finding.js'
import { type Check, type Job, type JobSecret, orNull, type Shared } from './job.js'

/** Fetches each secret and discards it. It doesn't prompt or run commands. */
export const checkSecrets: Check = (job, shared) =>
  Promise.all(
    job.secrets.map(async (secret) => {
      if (secret.purpose.kind === 'admin-password') return checkAdminPassword(job, secret)
      if (secret.unlessStored === undefined) return checkSecret(job, secret)
      const store = await orNull(shared.store)
      if (await hasPasswords(store, secret.unlessStored))
        return ok({ code: 'SECRET_STORED', purpose: secret.purpose })
      const finding = await checkSecret(job, secret)
      // The store may have the password.
      return store === null && finding.status === 'failure'
        ? { ...finding, status: 'warning' as const }
        : finding
    }),
  )

const checkAdminPassword = async (job: Job, secret: JobSecret): Promise<Finding> => {
  try {
    const isFilled = await job.adminStore?.isFilled()
    if (isFilled === null) return notChecked({ code: 'STORE_NOT_OPENED' })
    return isFilled
      ? ok({ code: 'SECRET_STORED', purpose: secret.purpose })
      : checkSecret(job, secret)
  } catch (error) {
    return failure(caught(error))
  }
}

const hasPasswords = async (
  store: Store | null,
  users: NonNullable<JobSecret['unlessStored']>,
): Promise<boolean> => {
  const labels = store && (await orNull(Promise.all(users.map((user) => store.read(user)))))
  return labels?.every(({ current }) => current?.password) ?? false
}

const checkSecret = async (
  { sources, canAsk }: Job,
  { form, purpose, validate }: JobSecret,
): Promise<Finding> => {
  if (form.kind === 'command') return notChecked({ code: 'SECRET_NOT_RUN', purpose })
  if (form.kind === 'prompt' && canAsk) return ok({ code: 'SECRET_PROMPTED', purpose })
  let finding = ok({ code: 'SECRET_FOUND', purpose })
  const notify: Notify = (notice) => {
    finding = warning({ code: 'NOTICE', notice })
  }
  try {
    const secret = await secretSource({ ...sources, ask: undefined, notify }).resolve(form, purpose)
    validate?.(secret)
    return finding
  } catch (error) {
    const isMissing =
      error instanceof LockstepError && ['SECRET_VARIABLE', 'SECRET_FILE'].includes(error.code)
    if (isMissing && canAsk)
      return warning({ code: 'SECRET_PROMPTED_INSTEAD', problem: error.problem })
    return failure(caught(error))
  }
}

/** Reads the store as a start does. */
export const checkStore: Check = async (job, shared) => {
  if (job.store === null) return []
  const store = await shared.store
  if (store !== null) {
    const given = {
      repair: false,
      newPasswords: job.newPasswords,
      typedPasswords: new Map(),
      noRollback: 'ask',
      discardPending: false,
      dryRun: true,
    } as const
    const passwords = await readPasswords(store, job, given)
    await store.checkPermissions?.(passwords.map(({ user }) => user))
    const unknown = passwords.find(({ old }) => old === null)
    return [
      ok({ code: 'STORE_READABLE', store: store.description }),
      ...(await checkReplicas(job, shared, store)),
      ...checkRollback(job, unknown?.inUse),
    ]
  }
  if (job.store.form.kind !== 'file') return []
  const path = absolutePath(job.store.form.path)
  await checkStoreFile(path)
  if (existsSync(path)) return [notChecked({ code: 'STORE_NOT_OPENED' })]
  return [ok({ code: 'STORE_CREATABLE', store: path }), ...checkRollback(job, job.users[0])]
}

/** Each Region has its own KMS key, and may have other policies. `check` reports a silent one. */
export const checkReplicas = async (
  job: Job,
  shared: Shared,
  store: Store,
): Promise<readonly Finding[]> => {
  // The settings may name a cluster without its Region.
  const clusters = [...job.clusters, ...(await shared.clusters)]
  const reads = secretsOf(job).flatMap((secret) =>
    (store.replicaRegions?.(secret) ?? [])
      .filter((region) => clusters.some((cluster) => cluster.region === region))
      .map((region) => store.readCopy?.(secret, region as RegionName)),
  )
  return (await Promise.all(reads))
    .filter((copy) => copy?.kind === 'unreadable')
    .filter(({ problem }) => refusalBehind(problem) !== undefined)
    .map(({ problem }) => failure({ code: 'PROBLEM', problem }))
}

/** @param user one whose old password isn't in the store */
const checkRollback = (job: Job, user: UserKey | undefined): readonly Finding[] => {
  if (user === undefined || job.secrets.some(({ purpose }) => purpose.kind === 'current-password'))
    return []
  // On a terminal, a start asks whether to continue.
  const finding = job.canAsk ? warning : failure
  const problem = { code: 'OLD_PASSWORD_UNKNOWN', user, alternate: job.alternate } as const
  return [finding({ code: 'PROBLEM', problem })]
}

/** Warns about the journals of this host that can't be read. */
export const checkJournals: Check = async () => {
  const findings: Finding[] = []
  await readRotations(journalDirectory(), (notice) => {
    findings.push(warning({ code: 'NOTICE', notice }))
  })
  return findings
}
