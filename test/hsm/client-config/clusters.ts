import type { ClusterId, EniIp, HsmId, RegionName, Sha256 } from '../../../src/core/ids.js'
import type { Cluster, Hsm } from '../../../src/core/model/cluster.js'

/** Returns the active HSM with this number in a cluster. */
export function hsmOf(letter: string, at: number, change: Partial<Hsm> = {}): Hsm {
  return {
    hsmId: `hsm-${letter.repeat(10)}${at}` as HsmId,
    hsmType: null,
    eniIp: `10.${letter.charCodeAt(0) - 96}.0.${at}` as EniIp,
    eniIpV6: null,
    availabilityZone: `zone-${at}`,
    state: 'ACTIVE',
    ...change,
  }
}

/** Returns a cluster named after a letter. All of them are clones. */
export function clusterOf(
  letter: string,
  region: string,
  hsms: readonly Hsm[],
  change: Partial<Cluster> = {},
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
    ...change,
  }
}

/** Returns two clones: three HSMs in us-east-1 (a), two in eu-west-1 (b). */
export function twoClones(hsmType = 'hsm2m.medium'): { a: Cluster; b: Cluster } {
  return {
    a: clusterOf(
      'a',
      'us-east-1',
      [2, 3, 4].map((at) => hsmOf('a', at)),
      { hsmType },
    ),
    b: clusterOf(
      'b',
      'eu-west-1',
      [2, 3].map((at) => hsmOf('b', at)),
      { hsmType },
    ),
  }
}
