import { resolve } from 'node:path'
import type { OpenApprovals } from '../../approvals/approvals.js'
import { readPublicKey } from '../../approvals/key-file.js'
import { openApprovals } from '../../approvals/open-approvals.js'
import {
  parseAdminMfa,
  parseApprover,
  parseApproverKey,
  parseUserMfa,
  type SignerForm,
} from '../../approvals/signer-form.js'
import {
  type Approver,
  commandSigner,
  directorySigner,
  type Signer,
} from '../../approvals/signers.js'
import { type ClusterRef, showClusterRef } from '../../clusters/cluster.js'
import { systemClock } from '../../common/clock.js'
import { usageError } from '../../common/errors.js'
import { type HsmUserRef, sameName, sameUser, userKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import type { FlagValues, SomeFlagValues } from '../options/flags.js'
import { parseTime } from '../options/values.js'

export type ApprovalFlags = SomeFlagValues<'APPROVALS'> & FlagValues<'wait-for-approval'>

/** What the command works on. */
export interface Scope {
  readonly clusters: readonly ClusterRef[]
  readonly admins: readonly { readonly cluster: ClusterRef; readonly user: HsmUserRef }[]
  readonly users: readonly HsmUserRef[]
}

/**
 * Reads who signs what, with their public keys.
 * @throws {OperatorError} exit 2: `SIGNER_MALFORMED`, `SIGNER_TWICE`, `SIGNER_UNUSED`,
 *   `KEY_MISSING`, `BAD_TIME`, `REQUEST_UNWRITABLE`, and those of `readKeys`
 */
export const readApprovals = async (flags: ApprovalFlags, scope: Scope): Promise<OpenApprovals> => {
  const approverForms = (flags.approver ?? []).map(parseApprover)
  const adminForms = (flags['admin-mfa'] ?? []).map(parseAdminMfa)
  const userForms = (flags['user-mfa'] ?? []).map(parseUserMfa)
  const waitMs = parseTime(flags['wait-for-approval'], '--wait-for-approval')
  checkClusters('--approver', approverForms, scope)
  checkClusters('--admin-mfa', adminForms, scope)
  checkUsers(userForms, scope)

  const open = approverOpener(await readKeys(flags['approver-key'] ?? []))
  const approvers: (ForCluster & Approver)[] = []
  for (const { cluster, name, signer } of approverForms)
    approvers.push({ cluster, ...(await open(name, signer)) })
  const mfaOwners: (ForCluster & Approver & { user: HsmUserRef })[] = []
  for (const { cluster, user } of scope.admins) {
    const [form] = forCluster(adminForms, cluster.clusterId)
    if (form !== undefined)
      mfaOwners.push({ cluster, user, ...(await open(user.name, form.signer)) })
  }
  for (const { user, signer } of userForms)
    mfaOwners.push({ cluster: null, user, ...(await open(user.name, signer)) })

  return openApprovals(
    {
      approvers: (clusterId) =>
        forCluster(approvers, clusterId).filter(
          (approver, _, all) => all.find(({ name }) => sameName(name, approver.name)) === approver,
        ),
      mfa: (clusterId, user) =>
        forCluster(mfaOwners, clusterId).find((owner) => sameUser(owner.user, user)),
      waitMs,
      allowSelfApproval: flags['allow-self-approval'] ?? false,
    },
    systemClock,
  )
}

interface ForCluster {
  /** Null for every cluster. */
  readonly cluster: ClusterRef | null
}

/** Those for this cluster come before those for all clusters. */
const forCluster = <T extends ForCluster>(
  all: readonly T[],
  clusterId: ClusterId,
): readonly T[] => [
  ...all.filter(({ cluster }) => cluster?.clusterId === clusterId),
  ...all.filter(({ cluster }) => cluster === null),
]

const approverOpener = (keys: ReadonlyMap<string, string>) => {
  const directories = new Map<string, Signer>()
  return async (name: string, { kind, value }: SignerForm): Promise<Approver> => {
    const publicKey = keys.get(name.toLowerCase())
    if (publicKey === undefined) {
      throw usageError(
        'KEY_MISSING',
        `can't check the signatures of ${name} without a public key`,
        [`Name the file of that key with --approver-key, in the form ${name}=FILE.`],
      )
    }
    if (kind === 'command') return { name, publicKey, signer: commandSigner(value) }
    const signer = directories.get(resolve(value)) ?? (await directorySigner(value))
    directories.set(resolve(value), signer)
    return { name, publicKey, signer }
  }
}

/**
 * Public keys by name, in lower case.
 * @throws {OperatorError} exit 2: `KEY_MALFORMED`, `KEY_TWICE`, `KEY_SHARED`, and those of
 *   `readPublicKey`
 */
const readKeys = async (values: readonly string[]): Promise<ReadonlyMap<string, string>> => {
  const keys = new Map<string, string>()
  for (const { name, path } of values.map(parseApproverKey)) {
    if (keys.has(name.toLowerCase()))
      throw usageError('KEY_TWICE', `--approver-key is set twice for ${name}`)
    const publicKey = await readPublicKey(path)
    const [other] = [...keys].find(([, known]) => known === publicKey) ?? []
    // One person would count as two.
    if (other !== undefined)
      throw usageError('KEY_SHARED', `${name} and ${other} have the same --approver-key`)
    keys.set(name.toLowerCase(), publicKey)
  }
  return keys
}

const checkClusters = (
  flag: string,
  forms: readonly (ForCluster & { name?: string })[],
  scope: Scope,
): void => {
  for (const { cluster } of forms) {
    if (cluster === null || scope.clusters.some(({ clusterId }) => clusterId === cluster.clusterId))
      continue
    throw usageError(
      'SIGNER_UNUSED',
      `${flag} names ${showClusterRef(cluster)}, which isn't one of the clusters`,
      [`The clusters are ${scope.clusters.map(showClusterRef).join(', ')}.`],
    )
  }
  const keys = forms.map(
    ({ name, cluster }) => `${name ?? 'the admin'} on ${cluster?.clusterId ?? 'all clusters'}`,
  )
  refuseTwice(flag, keys)
}

const checkUsers = (forms: readonly { readonly user: HsmUserRef }[], scope: Scope): void => {
  for (const { user } of forms) {
    if (scope.users.some((known) => sameUser(known, user))) continue
    throw usageError(
      'SIGNER_UNUSED',
      `--user-mfa names ${userKey(user)}, which isn't one of the users`,
      [`The users are ${scope.users.map(userKey).join(', ')}.`],
    )
  }
  const keys = forms.map(({ user }) => userKey(user))
  refuseTwice('--user-mfa', keys)
}

const refuseTwice = (flag: string, keys: readonly string[]): void => {
  const twice = keys.find((key, at) => keys.findIndex((other) => sameName(key, other)) < at)
  if (twice !== undefined) throw usageError('SIGNER_TWICE', `${flag} is set twice for ${twice}`)
}
