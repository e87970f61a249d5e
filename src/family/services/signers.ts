import { resolve } from 'node:path'
import type { OpenApprovals } from '../../approvals/approvals.js'
import { readPublicKey } from '../../approvals/key-file.js'
import { openApprovals } from '../../approvals/open-approvals.js'
import {
  type Approver,
  commandSigner,
  directorySigner,
  type Signer,
  type SignerForm,
} from '../../approvals/signers.js'
import { type ClusterRef, showClusterRef } from '../../clusters/cluster.js'
import { systemClock } from '../../common/clock.js'
import { LockstepError } from '../../common/errors.js'
import { type HsmUserRef, sameName, sameUser, userKey } from '../../common/hsm-user.js'
import type { ClusterId } from '../../common/ids.js'
import { DEFAULTS, type Settings } from '../settings.js'
import type { ApproverKey, ForCluster, UserSigner } from '../values.js'
import type { SigningSubjects } from './services.js'

/**
 * Reads who signs what, with their public keys.
 * @throws {LockstepError} `SIGNER_TWICE`, `SIGNER_UNUSED`, `KEY_MISSING`, `KEY_TWICE`,
 *   `KEY_SHARED`, `REQUEST_UNWRITABLE`, and those of `readPublicKey`
 */
export const readSigners = async (
  settings: Settings,
  { clusters, admins, users }: SigningSubjects,
): Promise<OpenApprovals> => {
  const { approvers: named = [], adminMfa = [], approverKeys = [] } = settings
  const userMfa = users === null ? [] : (settings.userMfa ?? [])
  checkClusters('approver', named, clusters, ({ name }) => name)
  checkClusters('admin-mfa', adminMfa, clusters, () => null)
  checkUsers(userMfa, users ?? [])

  const open = approverOpener(await readKeys(approverKeys))
  const approvers: ForCluster<Approver>[] = []
  for (const { cluster, value } of named) {
    approvers.push({ cluster, value: await open(value.name, value.signer) })
  }
  const owners: ForCluster<Approver & { user: HsmUserRef }>[] = []
  for (const { cluster, user } of admins) {
    const [signer] = valuesFor(adminMfa, cluster.clusterId)
    if (signer) owners.push({ cluster, value: { user, ...(await open(user.name, signer)) } })
  }
  for (const { user, signer } of userMfa) {
    owners.push({ cluster: null, value: { user, ...(await open(user.name, signer)) } })
  }

  const isFirstOfName = (approver: Approver, _: number, all: readonly Approver[]) =>
    all.find(({ name }) => sameName(name, approver.name)) === approver
  return openApprovals(
    {
      approvers: (clusterId) => valuesFor(approvers, clusterId).filter(isFirstOfName),
      mfa: (clusterId, user) =>
        valuesFor(owners, clusterId).find((owner) => sameUser(owner.user, user)),
      waitMs: settings.approvalWaitMs ?? DEFAULTS.approvalWaitMs,
      allowSelfApproval: settings.allowSelfApproval ?? false,
    },
    systemClock,
  )
}

/** Those for this cluster come before those for all clusters. */
const valuesFor = <Value>(all: readonly ForCluster<Value>[], clusterId: ClusterId): Value[] =>
  [
    ...all.filter(({ cluster }) => cluster?.clusterId === clusterId),
    ...all.filter(({ cluster }) => cluster === null),
  ].map(({ value }) => value)

const approverOpener = (keys: ReadonlyMap<string, string>) => {
  const directories = new Map<string, Signer>()
  return async (name: string, { kind, value }: SignerForm): Promise<Approver> => {
    const publicKey = keys.get(name.toLowerCase())
    if (publicKey === undefined) throw new LockstepError({ code: 'KEY_MISSING', signer: name })
    if (kind === 'command') return { name, publicKey, signer: commandSigner(value) }
    const signer = directories.get(resolve(value)) ?? (await directorySigner(value))
    directories.set(resolve(value), signer)
    return { name, publicKey, signer }
  }
}

/** Reads the public keys, by name in lower case. */
const readKeys = async (files: readonly ApproverKey[]): Promise<ReadonlyMap<string, string>> => {
  const keys = new Map<string, string>()
  for (const { name, path } of files) {
    if (keys.has(name.toLowerCase())) {
      throw new LockstepError({ code: 'KEY_TWICE', setting: 'approver-key', scope: name })
    }
    const publicKey = await readPublicKey(path)
    const [other] = [...keys].find(([, known]) => known === publicKey) ?? []
    // One person would count as two.
    if (other !== undefined) throw new LockstepError({ code: 'KEY_SHARED', signers: [name, other] })
    keys.set(name.toLowerCase(), publicKey)
  }
  return keys
}

const checkClusters = <Value>(
  setting: string,
  signers: readonly ForCluster<Value>[],
  clusters: readonly ClusterRef[],
  nameOf: (value: Value) => string | null,
): void => {
  for (const { cluster } of signers) {
    if (cluster === null || clusters.some((known) => known.clusterId === cluster.clusterId))
      continue
    const [named, known] = [showClusterRef(cluster), clusters.map(showClusterRef)]
    throw new LockstepError({ code: 'SIGNER_UNUSED', setting, named, known })
  }
  const scopes = signers.map(({ cluster, value }) =>
    [cluster?.clusterId, nameOf(value)].filter(Boolean).join('='),
  )
  refuseTwice(setting, scopes)
}

const checkUsers = (signers: readonly UserSigner[], users: readonly HsmUserRef[]): void => {
  const setting = 'user-mfa'
  for (const { user } of signers) {
    if (users.some((known) => sameUser(known, user))) continue
    const [named, known] = [userKey(user), users.map(userKey)]
    throw new LockstepError({ code: 'SIGNER_UNUSED', setting, named, known })
  }
  const scopes = signers.map(({ user }) => userKey(user))
  refuseTwice(setting, scopes)
}

const refuseTwice = (setting: string, scopes: readonly string[]): void => {
  const scope = scopes.find((one, at) => scopes.findIndex((other) => sameName(one, other)) < at)
  if (scope === undefined) return
  throw new LockstepError({ code: 'SIGNER_TWICE', setting, scope: scope || null })
}
