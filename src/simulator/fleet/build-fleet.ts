import { OPERATIONS } from '../hsm/protocol.js'
import { backupIdIn, backupsOf } from './backups.js'
import { clusterCertificate } from './cluster-certificate.js'
import {
  type Fleet,
  type FleetAccount,
  type FleetCluster,
  FleetError,
  type FleetHsm,
  type FleetSecret,
} from './fleet.js'
import { deriveAccessKey, deriveId, zonesOf } from './ids.js'
import { mergeKeys } from './keys.js'
import type { ClusterDefinition, FamilyDefinition, FleetFile, HsmDefinition } from './schema.js'
import { mergeUsers } from './users.js'

const DEFAULT_ACCOUNT = '111122223333'
/**
 * When the first cluster was created, in seconds since 1970. That is two days ago, so that its
 * backup is as recent as a real one.
 */
const FIRST_CREATED_AT = Math.floor(Date.now() / 1000) - 2 * 86_400
/**
 * The time between the creation of two clusters. It leaves room to back up the first one, and to
 * copy that backup.
 */
const SECONDS_APART = 180

/** A cluster in the file, with its position for error messages. */
interface ClusterEntry extends Omit<ClusterDefinition, 'clusterId'> {
  readonly clusterId: string
  readonly path: string
  readonly family: FamilyDefinition
  readonly familyPath: string
}

/**
 * Builds a fleet from a parsed file. It derives IDs and backups, and checks the references that the
 * schema can't.
 * @param folder the folder that the file's paths are relative to
 * @throws {FleetError} for a duplicate, an incomplete user or key, or an invalid reference
 */
export function buildFleet(file: FleetFile, folder: string): Fleet {
  const entries = listEntries(file)
  const sources = new Map(entries.map((entry) => [entry, findSource(entry, entries)]))
  for (const entry of entries) checkNoCycle(entry, sources)
  const built = entries.map((entry, index) => ({
    entry,
    cluster: toCluster(file, entry, sources.get(entry), index),
  }))
  const clusters = built.map(({ cluster }) => cluster)
  checkUniqueHsms(clusters)
  const backups = built.flatMap((source) => {
    const clones = built
      .filter(({ entry }) => sources.get(entry) === source.entry)
      .map(({ entry, cluster }) => ({ ...cluster, backupGone: entry.backupGone }))
    return backupsOf(source.cluster, clones)
  })
  const { awsDelayMs, lockoutLimit } = file
  return {
    clusters,
    backups,
    accounts: listAccounts(file, clusters),
    latencyMs: toLatencies(file.latencyMs),
    awsDelayMs,
    secrets: listSecrets(file, clusters),
    lockoutLimit,
    switches: file.behaviour,
    folder,
  }
}

function listEntries({ families }: FleetFile): ClusterEntry[] {
  const entries: ClusterEntry[] = []
  for (const [familyIndex, family] of families.entries()) {
    const familyPath = `families[${familyIndex}]`
    if (entries.some((entry) => entry.family.name === family.name)) {
      throw new FleetError(`${familyPath}.name`, `"${family.name}" is used twice`)
    }
    for (const [index, cluster] of family.clusters.entries()) {
      const path = `${familyPath}.clusters[${index}]`
      const clusterId = cluster.clusterId ?? deriveId('cluster', family.name, index)
      if (entries.some((entry) => entry.clusterId === clusterId)) {
        throw new FleetError(path, `${clusterId} is listed twice`)
      }
      entries.push({ ...cluster, clusterId, path, family, familyPath })
    }
  }
  return entries
}

function findSource(
  { clonedFrom, family, path }: ClusterEntry,
  entries: readonly ClusterEntry[],
): ClusterEntry | undefined {
  if (clonedFrom === undefined) return undefined
  const source = entries.find(({ clusterId }) => clusterId === clonedFrom)
  if (!source) throw new FleetError(`${path}.clonedFrom`, `no cluster ${clonedFrom} in this fleet`)
  if (source.family === family) return source
  throw new FleetError(
    `${path}.clonedFrom`,
    `${clonedFrom} is in another family, "${source.family.name}"`,
  )
}

function checkNoCycle(
  start: ClusterEntry,
  sources: ReadonlyMap<ClusterEntry, ClusterEntry | undefined>,
): void {
  const seen = new Set<ClusterEntry>()
  for (let entry: ClusterEntry | undefined = start; entry; entry = sources.get(entry)) {
    if (seen.has(entry)) throw new FleetError(`${start.path}.clonedFrom`, 'forms a cycle')
    seen.add(entry)
  }
}

function toCluster(
  file: FleetFile,
  entry: ClusterEntry,
  source: ClusterEntry | undefined,
  index: number,
): FleetCluster {
  const {
    clusterId,
    region,
    family,
    hsmType,
    networkType,
    mode,
    state,
    quorum,
    cloningQuorum,
    tags,
  } = entry
  const withoutCertificate = { absent: null, unreadable: 'not a certificate' }
  const hsms = listHsms(entry)
  const users = hsms[0]?.users ?? mergeUsers(userListsOf(entry))
  const keyLists = [
    { path: `${entry.familyPath}.keys`, keys: family.keys },
    { path: `${entry.path}.keys`, keys: entry.keys },
  ]
  return {
    clusterId,
    region,
    account: entry.account ?? file.accounts[0]?.account ?? DEFAULT_ACCOUNT,
    family: family.name,
    hsmType,
    hsmTypeRollbackHours: entry.hsmTypeRollbackHours ?? null,
    networkType,
    mode: mode === 'absent' ? null : mode,
    state,
    sourceBackupId: source ? backupIdIn(region, source) : null,
    createdAt: FIRST_CREATED_AT + index * SECONDS_APART,
    certificate:
      entry.certificate === 'shown'
        ? clusterCertificate(family.name)
        : withoutCertificate[entry.certificate],
    quorum,
    cloningQuorum,
    tags,
    zones: zonesOf(region),
    hsms,
    users,
    keys: mergeKeys(keyLists, [...family.users, ...users, ...hsms.flatMap((hsm) => hsm.users)]),
  }
}

function userListsOf({ family, familyPath, path, users }: ClusterEntry) {
  return [
    { path: `${familyPath}.users`, users: family.users },
    { path: `${path}.users`, users },
  ]
}

function listHsms(entry: ClusterEntry): FleetHsm[] {
  const { clusterId, path, hsms, hsmType } = entry
  const lists = userListsOf(entry)
  // HSMs without their own users share one list, which keeps a large fleet small.
  const sharedUsers = mergeUsers(lists)
  return (typeof hsms === 'number' ? Array<HsmDefinition>(hsms).fill({}) : hsms).map(
    (hsm, index) => ({
      hsmId: hsm.hsmId ?? deriveId('hsm', clusterId, index),
      eniIp: hsm.eniIp ?? null,
      hsmType: hsm.hsmType ?? hsmType,
      state: hsm.state ?? 'ACTIVE',
      users: hsm.users
        ? mergeUsers([...lists, { path: `${path}.hsms[${index}].users`, users: hsm.users }])
        : sharedUsers,
    }),
  )
}

function checkUniqueHsms(clusters: readonly FleetCluster[]): void {
  const values = clusters
    .flatMap(({ hsms }) => hsms)
    .flatMap(({ hsmId, eniIp }) => (eniIp ? [hsmId, eniIp] : [hsmId]))
  const duplicate = values.find((value, index) => values.indexOf(value) < index)
  if (duplicate) throw new FleetError('families', `${duplicate} is used by two HSMs`)
}

function listAccounts({ accounts }: FleetFile, clusters: readonly FleetCluster[]): FleetAccount[] {
  return [...new Set([...accounts, ...clusters].map(({ account }) => account))].map((account) => ({
    account,
    accessKeyId:
      accounts.find((entry) => entry.account === account)?.accessKeyId ??
      deriveAccessKey('AKIA', account),
  }))
}

function listSecrets({ secrets }: FleetFile, [first]: readonly FleetCluster[]): FleetSecret[] {
  if (first === undefined) return []
  const seen = new Set<string>()
  return secrets.map(({ region = first.region, value, ...secret }, index) => {
    for (const place of [{ region }, ...secret.replicas]) {
      const copy = `${secret.name} in ${place.region}`
      if (seen.has(copy)) throw new FleetError(`secrets[${index}]`, `${copy} is listed twice`)
      seen.add(copy)
    }
    const text = typeof value === 'object' ? JSON.stringify(value) : value
    return { ...secret, account: first.account, region, value: text }
  })
}

function toLatencies(latency: FleetFile['latencyMs']): Fleet['latencyMs'] {
  const byOperation: Exclude<typeof latency, number> =
    typeof latency === 'number' ? { default: latency } : latency
  const entries = OPERATIONS.map((operation) => [
    operation,
    byOperation[operation] ?? byOperation['default'] ?? 0,
  ])
  return Object.fromEntries(entries)
}
