import type { UtilityName } from '../../src/clusters/choose-utility.js'

/** Families of clones that are all alike, and how fast their HSMs and AWS answer. */
export interface Fleet {
  readonly utility: UtilityName
  readonly families: number
  /** The number of HSMs in each cluster of a family, the source first. */
  readonly hsms: readonly number[]
  /** The number of crypto users in a family. */
  readonly users: number
  /** Whether each user has a secret in Secrets Manager. */
  readonly hasStore: boolean
  /** Whether each secret has a replica in the Region of each clone. */
  readonly hasReplicas?: boolean
  /** The time for one operation of an HSM, which does one at a time. */
  readonly hsmMs: number
  /** The time for one call to AWS. */
  readonly awsMs: number
}

export const ADMIN_PASSWORD = 'TEST-admin-1'
export const FIRST_PASSWORD = 'TEST-old-1'

const REGIONS = ['us-east-1', 'eu-west-1', 'ap-southeast-2', 'sa-east-1']

/** Returns the fleet for which the bars are set. A quick run has two Regions, and no latency. */
export const usualFleet = (quick: boolean): Fleet => {
  const fleet = { utility: 'cloudhsm-cli', families: 1, users: 1, hasStore: true } as const
  if (quick) return { ...fleet, hsms: [2, 1], hsmMs: 0, awsMs: 0 }
  return { ...fleet, hsms: [2, 2, 2], hsmMs: 100, awsMs: 50 }
}

/** Describes the size and the latencies, for a heading. */
export const formatFleet = ({ hsms, hsmMs, awsMs }: Fleet): string =>
  `${hsms.join('+')} HSMs (${hsmMs} ms for an HSM, ${awsMs} ms for AWS)`

const letter = (index: number): string => String.fromCharCode(97 + index)

/** A family's name has only letters, because it becomes part of the clusters' IDs. */
const familyName = (index: number): string =>
  `family${letter(Math.floor(index / 26))}${letter(index % 26)}`

/** The first family of every fleet. */
export const FAMILY = familyName(0)

/** The first user of every family. */
export const USER = 'app_1'

/** Lists the names of the families. */
export const familiesOf = ({ families }: Fleet): string[] =>
  Array.from({ length: families }, (_, index) => familyName(index))

/** Lists the names of a family's crypto users. */
export const usersOf = ({ users }: Fleet): string[] =>
  Array.from({ length: users }, (_, index) => `app_${index + 1}`)

/** Lists the clusters of a family, the source first. */
export const clustersOf = (fleet: Fleet, family = FAMILY) =>
  fleet.hsms.map((hsms, index) => ({
    region: REGIONS[index],
    clusterId: `cluster-${family}xx${letter(index)}`,
    hsms,
  }))

/** Lists the clusters of a family as `REGION/CLUSTER-ID`. */
export const clusterNamesOf = (fleet: Fleet, family = FAMILY): string[] =>
  clustersOf(fleet, family).map(({ region, clusterId }) => `${region}/${clusterId}`)

/** Returns the name of a user's secret. */
export const secretOf = (family: string, user: string): string => `hsm/${family}/${user}`

/** Returns the content of the simulator's fleet file. */
export const fleetFileOf = (fleet: Fleet): object => {
  const hsmType = fleet.utility === 'cmu' ? 'hsm1.medium' : 'hsm2m.medium'
  const users = [
    { type: 'CO', name: 'admin', password: ADMIN_PASSWORD },
    ...usersOf(fleet).map((name) => ({ type: 'CU', name, password: FIRST_PASSWORD })),
  ]
  const families = familiesOf(fleet).map((name) => {
    const [source, ...others] = clustersOf(fleet, name)
    const clones = others.map((cluster) => ({ ...cluster, hsmType, clonedFrom: source?.clusterId }))
    return { name, users, clusters: [{ ...source, hsmType }, ...clones] }
  })
  return { version: 1, latencyMs: fleet.hsmMs, families }
}

/** Returns the content of `lockstep.yaml`. */
export const settingsFileOf = (fleet: Fleet): object => {
  const defaults = {
    user: usersOf(fleet).map((name) => `CU:${name}`),
    admin: 'admin',
    'admin-password': 'env:ADMIN',
    'new-password': 'generate',
    ...(fleet.hasStore && { store: `secretsmanager:${secretOf('{family}', '{user}')}` }),
  }
  const families = familiesOf(fleet).map((name) => {
    const [source, ...destination] = clusterNamesOf(fleet, name)
    return [name, { source, destination }]
  })
  return { version: 1, defaults, families: Object.fromEntries(families) }
}
