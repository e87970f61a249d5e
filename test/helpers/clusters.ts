import { ApiFailure } from '../../src/aws/failure.js'
import type { Cluster, Hsm } from '../../src/clusters/cluster.js'
import { type Discovery, groupDiscovery } from '../../src/clusters/discovery/discovery.js'
import type { CloudHsmApi, DiscoveryScope } from '../../src/clusters/discovery/ports.js'
import type { Aws } from '../../src/clusters/open-aws.js'
import type { ClusterId, EniIp, HsmId, RegionName, Sha256 } from '../../src/common/ids.js'
import { awsContext } from './aws-context.js'
import { awsFailure } from './aws-failure.js'
import { everywhere } from './aws-fixtures.js'

/** An active HSM. @param at its number in the cluster */
export const hsmOf = (letter: string, at: number, change: Partial<Hsm> = {}): Hsm => ({
  hsmId: `hsm-${letter.repeat(10)}${at}` as HsmId,
  hsmType: null,
  eniIp: `10.${letter.charCodeAt(0) - 96}.0.${at}` as EniIp,
  eniIpV6: null,
  availabilityZone: `zone-${at}`,
  state: 'ACTIVE',
  ...change,
})

/** A cluster named after a letter. All of them are clones. */
export const clusterOf = (
  letter: string,
  region: string,
  hsms: readonly Hsm[],
  change: Partial<Cluster> = {},
): Cluster => ({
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
})

/** Two clones: three HSMs in us-east-1 (a), two in eu-west-1 (b). */
export const twoClones = (hsmType = 'hsm2m.medium'): { a: Cluster; b: Cluster } => ({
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
})

/** The discovery of an account with only these clusters. */
export const discoveryOf = (
  clusters: readonly Cluster[],
  problems: Discovery['problems'] = [],
): Discovery =>
  groupDiscovery({
    clusters,
    backups: [],
    problems,
    asked: clusters.map(({ region, profile }) => ({ region, profile })),
  })

/** Returns the current `clusters` at each call, and records the scopes. */
export class MemoryClusterSource implements ClusterSource {
  readonly scopes: DiscoveryScope[] = []

  constructor(
    public clusters: readonly Cluster[],
    public problems: Discovery['problems'] = [],
  ) {}

  async discover(scope: DiscoveryScope): Promise<Discovery> {
    this.scopes.push(scope)
    return discoveryOf(this.clusters, this.problems)
  }
}

export const ACCOUNT = '111122223333'

/** Three Regions of one account, without backups. */
export class MemoryAws implements Aws {
  readonly context = awsContext()
  scope = everywhere
  caller: string | null = `arn:aws:iam::${ACCOUNT}:user/operator`
  /** The Region of each `DescribeClusters`. */
  readonly asked: string[] = []

  constructor(
    public clusters: readonly Cluster[],
    private readonly faults: Readonly<Record<string, 'fails' | 'hangs'>> = {},
  ) {}

  readonly callerAt = async () => this.caller

  readonly api: CloudHsmApi = {
    regions: ['us-east-1', 'eu-west-1', 'ap-south-1'] as RegionName[],
    accountAt: async () => ACCOUNT,
    enabledRegions: async () => [],
    open: async ({ region, profile }) => ({
      describeClusters: async () => {
        this.asked.push(region)
        if (this.faults[region] === 'hangs') await new Promise(() => undefined)
        if (this.faults[region] === 'fails')
          throw new ApiFailure(awsFailure('unreachable', 'connection refused'))
        return this.clusters.filter(
          (cluster) => cluster.region === region && cluster.profile === profile,
        )
      },
      describeBackups: async () => [],
      everyBackup: async () => [],
      close: () => undefined,
    }),
  }
}

/** What a command's search of AWS finds. */
export interface ClusterSource {
  discover(scope: DiscoveryScope): Promise<Discovery>
}
