import { ApiFailure } from '../../src/aws/failure.js'
import type { Aws } from '../../src/clusters/aws.js'
import type { Cluster } from '../../src/clusters/cluster.js'
import type { CloudHsmApi } from '../../src/clusters/discovery/ports.js'
import type { RegionName } from '../../src/common/ids.js'
import { everywhere } from './discovery.js'

export const ACCOUNT = '111122223333'

/** Three Regions of one account, without backups. */
export class MemoryAws implements Aws {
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
    open: async ({ region, profile }) => ({
      describeClusters: async () => {
        this.asked.push(region)
        if (this.faults[region] === 'hangs') await new Promise(() => undefined)
        if (this.faults[region] === 'fails') throw new ApiFailure('unreachable', 'connection refused')
        return this.clusters.filter((cluster) => cluster.region === region && cluster.profile === profile)
      },
      describeBackups: async () => [],
      everyBackup: async () => [],
      close: () => undefined,
    }),
  }
}
