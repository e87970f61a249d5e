import type * as z from 'zod'
import type { ClusterId, RegionName } from '../../src/core/ids.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { Secret } from '../../src/core/text/secret.js'
import type { ClusterSettings, FamilySettings } from '../../src/family/settings/settings.js'
import { buildFleet } from '../../src/simulator/fleet/build-fleet.js'
import type { Fleet } from '../../src/simulator/fleet/fleet.js'
import { fleetFile } from '../../src/simulator/fleet/schema.js'
import type { Switches } from '../../src/simulator/switches.js'
import { APPROVERS, keysOf, signerOf } from './signers.js'

type FileFamily = z.input<typeof fleetFile>['families'][number]

/** What a world begins with. Its family is `payments`, and its states are empty. */
export interface Layout {
  /** By default it's CloudHSM CLI. */
  readonly utility?: UtilityName
  /**
   * As in a fleet file. They are named `A`, `B`, `C` and so on, and are clones of the first. One with
   * `hsms: 0` is cold. By default there are `US` with two HSMs, and `EU` and `AP` with one.
   */
  readonly clusters?: readonly (FileFamily['clusters'][number] & { readonly unlisted?: true })[]
  /** Cold Regions that have only a copy of the source's backup. */
  readonly backupRegions?: readonly RegionName[]
  /** The family's crypto users. By default there is `USER`, and with `alternate` also `INACTIVE`. */
  readonly users?: readonly [string, ...string[]]
  /** As in a fleet file. */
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
   * Sets `second-admin` and `admin-state`. The HSMs lack that admin, unless it's `existing`: then it
   * has a password that lockstep doesn't know.
   */
  readonly secondAdmin?: boolean | 'existing'
  /** How many of the three `APPROVERS` must sign a write, on each cluster without its own `quorum`. */
  readonly quorum?: number
  /** Whether `ADMIN` has MFA, and a signer for it. */
  readonly mfa?: boolean
  readonly settings?: Partial<FamilySettings>
  readonly switches?: Partial<Switches>
}

export const US = 'us-east-1' as RegionName
export const EU = 'eu-west-1' as RegionName
export const AP = 'ap-southeast-2' as RegionName
export const A = clusterIdAt(0)
export const B = clusterIdAt(1)
export const C = clusterIdAt(2)
export const USER = 'app_crypto'
export const INACTIVE = 'app_standby'
export const ADMIN = 'admin'
export const SECOND_ADMIN = 'second_admin'
/** Every crypto user begins with this password. */
export const FIRST_PASSWORD = new Secret('first-password')
export const ADMIN_PASSWORD = new Secret('password-of-admin')
/** Each Region has these two secrets. */
export const STATE = 'lockstep/payments'
export const ADMIN_SECRET = 'hsm-admin/payments'
/** With `secondAdmin`, each Region has this one too. */
export const ADMIN_STATE = 'lockstep-admins/payments'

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
  const mfaKey = layout.mfa ? keysOf(ADMIN).publicKey : undefined
  const approvers = (layout.quorum ? APPROVERS : []).map((name) => ({
    type: 'CO',
    name,
    password: `password-of-${name}`,
    quorumKey: keysOf(name).publicKey,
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
  return { ...fleet, clusters: fleet.clusters.slice(0, clusters.length) }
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
    repairedBy: 'repair',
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

/** Tells whether lockstep may act as this user. */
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
