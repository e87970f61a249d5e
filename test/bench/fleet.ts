import type { UtilityName } from '../../src/clusters/choose-utility.js'
import { type RunningFleet, startSimulator } from '../helpers/simulator.js'

/** One family of clones. */
export interface Fleet {
  readonly utility: UtilityName
  /** The number of HSMs in each cluster, the source first. */
  readonly clusters: readonly number[]
  readonly users: number
}

export const ADMIN_PASSWORD = 'TEST-admin-1'
export const FIRST_PASSWORD = 'TEST-old-1'

const CLUSTERS = [
  { region: 'us-east-1', clusterId: 'cluster-aaaaaaaaaaa' },
  { region: 'eu-west-1', clusterId: 'cluster-bbbbbbbbbbb' },
  { region: 'ap-southeast-2', clusterId: 'cluster-ddddddddddd' },
  { region: 'sa-east-1', clusterId: 'cluster-eeeeeeeeeee' },
] as const

export const clustersOf = ({ clusters }: Fleet) => CLUSTERS.slice(0, clusters.length)

export const userNames = ({ users }: Fleet): string[] =>
  Array.from({ length: users }, (_, index) => `app_${index + 1}`)

export const clusterFlags = (fleet: Fleet): string[] =>
  clustersOf(fleet).map(({ region, clusterId }, index) => {
    return `--${index === 0 ? 'source' : 'destination'}=${region}/${clusterId}`
  })

export const userFlags = (fleet: Fleet): string[] =>
  userNames(fleet).map((name) => `--user=CU:${name}`)

/** @param latencyMs how long an HSM takes for one operation; it does one at a time */
export const withSimulator = async (
  fleet: Fleet,
  latencyMs: number,
  work: (simulator: RunningFleet) => Promise<void>,
): Promise<void> => {
  const users = [
    { type: 'CO', name: 'admin', password: ADMIN_PASSWORD },
    ...userNames(fleet).map((name) => ({ type: 'CU', name, password: FIRST_PASSWORD })),
  ]
  const clusters = fleet.clusters.map((hsms, index) => ({
    ...CLUSTERS[index],
    hsms,
    hsmType: fleet.utility === 'cmu' ? 'hsm1.medium' : 'hsm2m.medium',
    ...(index > 0 && { clonedFrom: CLUSTERS[0].clusterId }),
  }))
  const simulator = await startSimulator({
    version: 1,
    latencyMs,
    families: [{ name: 'payments', users, clusters }],
  })
  await work(simulator).finally(() => simulator.stop())
}
