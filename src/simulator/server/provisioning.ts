import { type AwsCall, AwsError, optionalField, requiredField } from '../aws/call.js'
import {
  ownedBy,
  sharedWithCaller,
  subnetOf,
  toBackupRecord,
  toClusterRecord,
  toHsmRecord,
} from '../aws/cloudhsm.js'
import { invalidCloudHsmRequest } from '../aws/filters-and-pages.js'
import type { FleetCluster } from '../fleet/fleet.js'
import { deriveId, zonesOf } from '../fleet/ids.js'
import { copyContents, type SimulatedBackup } from './backups.js'
import type { ProvisioningHandler, Simulator } from './simulator.js'

// Source: the CloudHSM v2 API, and AWS CloudHSM User Guide, "Cluster backups". The error texts are
// our own.

/** How many HSMs an account can have in a Region, by default. */
const HSM_QUOTA = 6

/** The calls of CloudHSM's API that change a running fleet. */
export const PROVISIONING: Readonly<Record<string, ProvisioningHandler>> = {
  CreateHsm: createHsm,
  DeleteHsm: deleteHsm,
  CopyBackupToRegion: copyBackupToRegion,
  DeleteBackup: deleteBackup,
  RestoreBackup: restoreBackup,
  CreateCluster: createCluster,
  DeleteCluster: deleteCluster,
}

/**
 * Starts to add an HSM to a cluster. `CreateHsm` has no idempotency token, so a repeated call makes
 * another HSM.
 */
async function createHsm(simulator: Simulator, call: AwsCall): Promise<object> {
  const cluster = findCluster(simulator, call)
  const zone = requiredField(call, 'AvailabilityZone')
  if (!cluster.zones.includes(zone))
    throw invalidCloudHsmRequest(`${cluster.clusterId} has no subnet in ${zone}`)
  checkCanAddHsm(simulator, cluster)
  const sibling = simulator.serversOf(cluster).find(({ isRunning }) => isRunning)
  const backup = sibling
    ? simulator.backupStore.create(cluster, copyContents(sibling.hsm))
    : simulator.backupStore.findToRestore(cluster)
  if (!backup) throw invalidCloudHsmRequest(`${cluster.clusterId} has no backup to restore`)

  const server = simulator.addHsm(cluster, backup.contents, zone)
  const Hsm = toHsmRecord(cluster, server.report())
  await simulator.provision(() => server.activate())
  return { Hsm }
}

function checkCanAddHsm(simulator: Simulator, cluster: FleetCluster): void {
  const state = simulator.clusterStates.get(cluster) ?? cluster.state
  if (state !== 'ACTIVE' && state !== 'DEGRADED')
    throw invalidCloudHsmRequest(`${cluster.clusterId} is in state ${state}`)
  const isCreating = simulator.serversOf(cluster).some((hsm) => hsm.state === 'CREATE_IN_PROGRESS')
  // Assumed: a cluster creates one HSM at a time.
  if (isCreating) throw invalidCloudHsmRequest(`${cluster.clusterId} is already creating an HSM`)
  const inRegion = ownedBy(cluster, simulator.clusters()).flatMap(({ hsms }) => hsms)
  if (inRegion.length >= HSM_QUOTA)
    throw invalidCloudHsmRequest(`The limit of ${HSM_QUOTA} HSMs in ${cluster.region} is reached`)
}

async function deleteHsm(simulator: Simulator, call: AwsCall): Promise<object> {
  const cluster = findCluster(simulator, call)
  const id =
    optionalField(call, 'EniId') ?? optionalField(call, 'EniIp') ?? requiredField(call, 'HsmId')
  const server = simulator.serversOf(cluster).find((server) => {
    const { HsmId, EniId, EniIp } = toHsmRecord(cluster, server.report())
    return [HsmId, EniId, EniIp].includes(id)
  })
  if (!server) throw notFound(id)
  if (!server.isRunning) throw invalidCloudHsmRequest(`${id} is in state ${server.state}`)
  simulator.backupStore.create(cluster, copyContents(server.hsm))
  server.state = 'DELETE_IN_PROGRESS'
  await server.stop()
  await simulator.provision(() => simulator.removeHsm(server))
  return { HsmId: server.reportedId }
}

/** Starts to copy a backup. As at AWS, the answer lacks the ID of the copy. */
async function copyBackupToRegion(simulator: Simulator, call: AwsCall): Promise<object> {
  const source = findReadyBackup(
    ownedBy(call, simulator.backups()),
    requiredField(call, 'BackupId'),
  )
  const region = requiredField(call, 'DestinationRegion')
  if (region === source.region)
    throw invalidCloudHsmRequest(`${source.backupId} is already in ${region}`)
  const copy = simulator.backupStore.copy(source, region)
  copy.state = 'CREATE_IN_PROGRESS'
  await simulator.provision(() => {
    copy.state = 'READY'
  })
  const { CreateTimestamp, SourceRegion, SourceBackup, SourceCluster } = toBackupRecord(copy)
  return { DestinationBackup: { CreateTimestamp, SourceRegion, SourceBackup, SourceCluster } }
}

async function deleteBackup(simulator: Simulator, call: AwsCall): Promise<object> {
  const backup = findReadyBackup(
    ownedBy(call, simulator.backups()),
    requiredField(call, 'BackupId'),
  )
  backup.state = 'PENDING_DELETION'
  return { Backup: toBackupRecord(backup) }
}

async function restoreBackup(simulator: Simulator, call: AwsCall): Promise<object> {
  const id = requiredField(call, 'BackupId')
  const backup = ownedBy(call, simulator.backups()).find(({ backupId }) => backupId === id)
  if (backup?.state !== 'PENDING_DELETION')
    throw invalidCloudHsmRequest(`${id} isn't pending deletion`)
  backup.state = 'READY'
  return { Backup: toBackupRecord(backup) }
}

async function createCluster(simulator: Simulator, call: AwsCall): Promise<object> {
  const { account, region } = call
  const backup = findSourceBackup(simulator, call)
  const hsmType = requiredField(call, 'HsmType')
  if (hsmType !== backup.hsmType && hsmType !== 'hsm2m.medium')
    throw invalidCloudHsmRequest(`A backup of ${backup.hsmType} can't be restored to ${hsmType}`)
  const mode = optionalField(call, 'Mode') ?? backup.mode ?? 'FIPS'
  if (mode !== (backup.mode ?? 'FIPS'))
    throw invalidCloudHsmRequest(`${backup.backupId} can't be restored in mode ${mode}`)
  const tags = (call.input['TagList'] ?? []) as { Key: string; Value: string }[]
  const cluster: FleetCluster = {
    ...backup.cluster,
    clusterId: deriveId('cluster', 'restored', simulator.allClusters.length),
    account,
    region,
    zones: zonesOfSubnets(call),
    hsmType,
    hsmTypeRollbackHours: null,
    mode,
    networkType: call.input['NetworkType'] === 'DUALSTACK' ? 'DUALSTACK' : 'IPV4',
    state: 'ACTIVE',
    sourceBackupId: backup.backupId,
    createdAt: Date.now() / 1000,
    tags: Object.fromEntries(tags.map(({ Key, Value }) => [Key, Value])),
    hsms: [],
  }
  simulator.allClusters.push(cluster)
  simulator.clusterStates.set(cluster, 'CREATE_IN_PROGRESS')
  const Cluster = toClusterRecord(simulator.report(cluster))
  await simulator.provision(() => simulator.clusterStates.delete(cluster))
  return { Cluster }
}

/** Starts to delete a cluster, which must have no HSMs. Its backups stay. */
async function deleteCluster(simulator: Simulator, call: AwsCall): Promise<object> {
  const cluster = findCluster(simulator, call)
  if (simulator.serversOf(cluster).length > 0)
    throw invalidCloudHsmRequest(`${cluster.clusterId} still has HSMs`)
  simulator.clusterStates.set(cluster, 'DELETE_IN_PROGRESS')
  const Cluster = toClusterRecord(simulator.report(cluster))
  // Assumed: AWS goes on listing it. A client that copes with that also copes with its absence.
  await simulator.provision(() => simulator.clusterStates.set(cluster, 'DELETED'))
  return { Cluster }
}

function notFound(id: string): AwsError {
  return new AwsError('CloudHsmResourceNotFoundException', `Resource ${id} was not found`)
}

function findCluster({ allClusters }: Simulator, call: AwsCall): FleetCluster {
  const id = requiredField(call, 'ClusterId')
  const cluster = ownedBy(call, allClusters).find(({ clusterId }) => clusterId === id)
  if (!cluster) throw notFound(id)
  return cluster
}

/**
 * Returns the backup with an ID or an ARN.
 * @throws {AwsError} if it's missing or isn't `READY`
 */
function findReadyBackup(backups: readonly SimulatedBackup[], id: string): SimulatedBackup {
  const backup = backups.find(({ backupId }) => backupId === id.split('/').at(-1))
  if (!backup) throw notFound(id)
  if (backup.state !== 'READY') throw invalidCloudHsmRequest(`${id} is in state ${backup.state}`)
  return backup
}

/**
 * Returns the backup from which to create a cluster. One that another account shares is found only
 * by its ARN. Source: AWS's API reference, CreateCluster. Assumed: its bare ID counts as not found.
 */
function findSourceBackup(simulator: Simulator, call: AwsCall): SimulatedBackup {
  const id = optionalField(call, 'SourceBackupId')
  if (id === null)
    throw invalidCloudHsmRequest('This simulator creates clusters only from a backup')
  const backups = simulator.backups()
  const shared = sharedWithCaller(call, backups).filter(
    (backup) => toBackupRecord(backup).BackupArn === id,
  )
  return findReadyBackup([...ownedBy(call, backups), ...shared], id)
}

function zonesOfSubnets({ account, region, input }: AwsCall): readonly string[] {
  return [input['SubnetIds']].flat().map((id) => {
    const zone = zonesOf(region).find((zone) => subnetOf(account, zone) === id)
    if (zone !== undefined) return zone
    const known = zonesOf(region).map((zone) => subnetOf(account, zone))
    throw invalidCloudHsmRequest(`${region} has no subnet ${id}, only ${known.join(', ')}`)
  })
}
