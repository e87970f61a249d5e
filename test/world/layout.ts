import type * as z from 'zod'
import type { ClusterId, RegionName } from '../../src/core/ids.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { Secret } from '../../src/core/text/secret.js'
import type { ClusterSettings, FamilySettings } from '../../src/family/settings/settings.js'
import type { Switches } from '../../src/simulator/core/switches.js'
import { buildFleet } from '../../src/simulator/fleet/build-fleet.js'
import type { Fleet } from '../../src/simulator/fleet/fleet.js'
import { fleetFile } from '../../src/simulator/fleet/schema.js'
import { APPROVERS, keyPairOf, signerOf } from './signers.js'
import { BEGINNING } from './virtual-time.js'

type FileFamily = z.input<typeof fleetFile>['families'][number]

/** What a world begins with. Its family is `payments`, and its states are empty. */
export interface Layout {
  /** The utility that the clusters need. The default is CloudHSM CLI. */
  readonly utility?: UtilityName
  /**
   * The clusters, as in a fleet file. Their IDs are `A`, `B`, `C` and so on, and all are clones of
   * the first. One with `hsms: 0` is cold, and one that is `unlisted` is missing from
   * lockstep.yaml. By default there are `US` with two HSMs, and `EU` and `AP` with one.
   */
  readonly clusters?: readonly (FileFamily['clusters'][number] & { readonly unlisted?: true })[]
  /** Cold Regions that have only a copy of the source's backup. */
  readonly backupRegions?: readonly RegionName[]
  /**
   * The family's crypto users. By default there is `USER`, and with `alternate` also `INACTIVE`.
   */
  readonly users?: readonly [string, ...string[]]
  /** The keys that every cluster begins with, as in a fleet file. */
  readonly keys?: FileFamily['keys']
  readonly alternate?: boolean
  /** What applications read. By default each Region has its own secrets, with `FIRST_PASSWORD`. */
  readonly secrets?: 'regional' | 'replicated' | 'empty' | 'none'
  /**
   * Whether applications are logged in in every Region, with hooks that stop and restart them. With
   * `only-after`, there is no `before-change`.
   */
  readonly hooks?: boolean | 'only-after'
  /**
   * Whether `second-admin` and `admin-state` are set. With `true`, the HSMs lack that admin. With
   * `existing`, they have it, with a password that lockstep doesn't know.
   */
  readonly secondAdmin?: boolean | 'existing'
  /**
   * How many of the three `APPROVERS` must sign a write, on each cluster without its own `quorum`.
   */
  readonly quorum?: number
  /** Whether `ADMIN` has MFA, and a signer for it. */
  readonly mfa?: boolean
  readonly settings?: Partial<FamilySettings>
  readonly switches?: Partial<Switches>
}

/** The Region of the source, `A`, in the default layout. */
export const US = 'us-east-1' as RegionName
/** The Region of `B` in the default layout. */
export const EU = 'eu-west-1' as RegionName
/** The Region of `C` in the default layout. */
export const AP = 'ap-southeast-2' as RegionName
/** The ID of a layout's first cluster, which is the source. */
export const A = clusterIdAt(0)
/** The ID of a layout's second cluster. */
export const B = clusterIdAt(1)
/** The ID of a layout's third cluster. */
export const C = clusterIdAt(2)
/** The crypto user as which applications first log in. */
export const USER = 'app_crypto'
/** The second crypto user of a layout with `alternate`, which is inactive at first. */
export const INACTIVE = 'app_standby'
/** The admin that lockstep.yaml names for every cluster. */
export const ADMIN = 'admin'
/** The admin that `second-admin` names in a layout with `secondAdmin`. */
export const SECOND_ADMIN = 'second_admin'
/** The password that every crypto user begins with. */
export const FIRST_PASSWORD = new Secret('first-password')
/** The password that `ADMIN` begins with. */
export const ADMIN_PASSWORD = new Secret('password-of-admin')
/** The name of the secret that holds the users' state in each Region. */
export const STATE = 'lockstep/payments'
/** The staging label of the key memory in that secret. */
export const KEY_MEMORY = 'LOCKSTEP_KEYS'
/** The name of the secret that `admin-password` refers to in each Region. */
export const ADMIN_SECRET = 'hsm-admin/payments'
/** The name of the secret that holds the admins' state, in a layout with `secondAdmin`. */
export const ADMIN_STATE = 'lockstep-admins/payments'

/** The ID of the first cluster's first HSM. */
export const FIRST_HSM = 'hsm-aaaaaaaaaaa'

const CLUSTER_AGE_SECONDS = 2 * 86_400

const DEFAULT_CLUSTERS: NonNullable<Layout['clusters']> = [
  { region: US, hsms: 2 },
  { region: EU, hsms: 1 },
  { region: AP, hsms: 1 },
]

/** Returns the simulator's fleet for a layout. */
export function fleetOf(layout: Layout): Fleet {
  const { clusters = DEFAULT_CLUSTERS, backupRegions = [], keys, switches } = layout
  // The simulator copies a backup only for a clone, so a Region with only backups briefly has one.
  const placeholders: typeof clusters = backupRegions.map((region) => ({ region, hsms: 0 }))
  const secondAdmin = { type: 'CO', name: SECOND_ADMIN, password: 'password-of-second' }
  const mfaKey = layout.mfa ? keyPairOf(ADMIN).publicKey : undefined
  const approvers = (layout.quorum ? APPROVERS : []).map((name) => ({
    type: 'CO',
    name,
    password: `password-of-${name}`,
    quorumKey: keyPairOf(name).publicKey,
  }))
  const family = {
    name: 'payments',
    users: [
      { type: 'CO', name: ADMIN, password: ADMIN_PASSWORD.reveal(), mfaKey },
      ...usersOf(layout).map((user) => ({ ...user, password: FIRST_PASSWORD.reveal() })),
      ...approvers,
      ...(layout.secondAdmin === 'existing' ? [secondAdmin] : []),
    ],
    keys,
    clusters: [...clusters, ...placeholders].map(({ unlisted: _, ...cluster }, index) => ({
      clusterId: clusterIdAt(index),
      clonedFrom: index === 0 ? undefined : A,
      hsmType: layout.utility === 'cmu' ? 'hsm1.medium' : 'hsm2m.medium',
      quorum: layout.quorum,
      ...cluster,
    })),
  }
  const file = fleetFile.parse({ version: 1, families: [family], behaviour: switches })
  const fleet = buildFleet(file, '.')
  // The simulator dates its clusters by the real clock.
  const createdAt = BEGINNING / 1000 - CLUSTER_AGE_SECONDS
  const dated = fleet.clusters.map((cluster) => ({ ...cluster, createdAt }))
  return { ...fleet, clusters: dated.slice(0, clusters.length) }
}

/** Returns what lockstep.yaml would say about a layout. A hook's command is its name. */
export function settingsOf(layout: Layout): FamilySettings {
  const { clusters = DEFAULT_CLUSTERS, backupRegions = [], alternate = false, hooks } = layout
  const admins = {
    admin: { type: 'CO', name: ADMIN },
    adminPassword: { kind: 'secretsmanager', value: ADMIN_SECRET },
  } as const
  const members = clusters.flatMap(({ region, hsms, unlisted }, index): ClusterSettings | [] => {
    if (unlisted) return []
    const role = hsms === 0 ? 'cold' : 'destination'
    return {
      clusterId: clusterIdAt(index),
      region: region as RegionName,
      role: index === 0 ? 'source' : role,
      ...admins,
    }
  })
  const secret = alternate ? 'hsm/payments' : 'hsm/payments/{user}'
  return {
    name: 'payments',
    file: '/lockstep.yaml',
    members: members as [ClusterSettings, ...ClusterSettings[]],
    backupRegions: backupRegions.map((region) => ({ region, ...admins })),
    regions: [...new Set([...members.map(({ region }) => region), ...backupRegions])],
    users: usersOf(layout),
    alternate,
    state: { kind: 'secretsmanager', value: STATE },
    stateName: 'state',
    publishesTo: 'secret',
    stateKey: { kind: 'prompt', value: '' },
    secret: layout.secrets === 'none' ? undefined : secret,
    hooks: {
      'before-change': hooks === true ? 'before-change' : undefined,
      'after-change': hooks ? 'after-change' : undefined,
    },
    bakeTimeMs: 0,
    hookTimeoutMs: 90 * 60_000,
    waitForLogoutMs: 0,
    signers: {
      approvers: layout.quorum ? APPROVERS.map(signerOf) : [],
      adminMfa: layout.mfa ? [signerOf(ADMIN)] : [],
    },
    ...(layout.secondAdmin && {
      secondAdmin: { type: 'CO', name: SECOND_ADMIN },
      adminState: { kind: 'secretsmanager', value: ADMIN_STATE },
    }),
    ...layout.settings,
  }
}

/** Tells whether a name is that of one of the two admins as which lockstep logs in. */
export function isAdminName(name: string | undefined): boolean {
  return name === ADMIN || name === SECOND_ADMIN
}

function usersOf({ users, alternate }: Layout): FamilySettings['users'] {
  const [first, ...others] = users ?? (alternate ? [USER, INACTIVE] : [USER])
  return [{ type: 'CU', name: first }, ...others.map((name) => ({ type: 'CU' as const, name }))]
}

function clusterIdAt(index: number): ClusterId {
  return `cluster-${'abcdefgh'.charAt(index).repeat(11)}` as ClusterId
}
