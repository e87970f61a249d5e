import type { ClusterId, EniIp, HsmId, RegionName, Sha256 } from '../../../src/core/ids.js'
import type { Cluster, Hsm } from '../../../src/core/model/cluster.js'

/** Returns an active HSM whose ID and address are made from its cluster's letter and an index. */
export function hsmOf(letter: string, index: number, overrides: Partial<Hsm> = {}): Hsm {
  return {
    hsmId: `hsm-${letter.repeat(10)}${index}` as HsmId,
    hsmType: null,
    eniIp: `10.${letter.charCodeAt(0) - 96}.0.${index}` as EniIp,
    eniIpV6: null,
    availabilityZone: `zone-${index}`,
    state: 'ACTIVE',
    ...overrides,
  }
}

/** Returns a cluster whose ID is made from a letter. By default, all such clusters are clones. */
export function clusterOf(
  letter: string,
  region: string,
  hsms: readonly Hsm[],
  overrides: Partial<Cluster> = {},
): Cluster {
  return {
    clusterId: `cluster-${letter.repeat(11)}` as ClusterId,
    region: region as RegionName,
    profile: null,
    state: 'ACTIVE',
    hsmType: 'hsm2m.medium',
    hsmTypeRollbackExpiration: null,
    mode: 'FIPS',
    sourceBackupId: null,
    certificateFingerprint: 'f'.repeat(64) as Sha256,
    hsms,
    ...overrides,
  }
}

/** Returns two clones: three HSMs in us-east-1 (a), two in eu-west-1 (b). */
export function twoClones(hsmType = 'hsm2m.medium'): { a: Cluster; b: Cluster } {
  return {
    a: clusterOf(
      'a',
      'us-east-1',
      [2, 3, 4].map((index) => hsmOf('a', index)),
      { hsmType },
    ),
    b: clusterOf(
      'b',
      'eu-west-1',
      [2, 3].map((index) => hsmOf('b', index)),
      { hsmType },
    ),
  }
}
