import type { ClusterId, EniIp, HsmId, RegionName, ServerId } from './ids.js'

/** Changed first (`source`), or synced later (`destination`). */
export type ClusterRole = 'source' | 'destination'

/** One line of the roster: an HSM and its position in the client config. */
export interface RosterEntry {
  readonly serverId: ServerId
  readonly hsmId: HsmId
  readonly eniIp: EniIp
  /** If it has one besides `eniIp`. An existing client config may list either. */
  readonly eniIpV6?: EniIp
  readonly clusterId: ClusterId
  readonly region: RegionName
  readonly role: ClusterRole
}

/** Every HSM a rotation may touch, in the order of the merged config: source cluster first, one block per cluster. */
export type Roster = readonly RosterEntry[]
