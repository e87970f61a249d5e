import {
  CloudHSMV2Client,
  type CloudHSMV2ClientConfig,
  DescribeBackupsCommand,
  DescribeClustersCommand,
  type DescribeClustersCommandInput,
  paginateDescribeBackups,
  paginateDescribeClusters,
} from '@aws-sdk/client-cloudhsm-v2'
import { fromTemporaryCredentials } from '@aws-sdk/credential-providers'
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals'
import { type RunningFleet, simulate } from '../../harness/simulator.js'

const OTHER_ACCOUNT = '444455556666'
const letters = 'abcdefghijklmnopqrstuvwxyzABCD'
const fleet = {
  version: 1,
  accounts: [{ account: '111122223333' }, { account: OTHER_ACCOUNT }],
  families: [
    {
      name: 'payments',
      users: [{ type: 'CO', name: 'admin', password: 'TEST-officer-1' }],
      clusters: [
        {
          clusterId: 'cluster-aaaaaaaaaaa',
          region: 'us-east-1',
          hsms: 3,
          tags: { stage: 'production' },
        },
        {
          clusterId: 'cluster-bbbbbbbbbbb',
          region: 'eu-west-1',
          hsms: 2,
          clonedFrom: 'cluster-aaaaaaaaaaa',
        },
        {
          clusterId: 'cluster-ccccccccccc',
          region: 'eu-west-2',
          hsms: 1,
          clonedFrom: 'cluster-aaaaaaaaaaa',
          account: OTHER_ACCOUNT,
          mode: 'absent',
          certificate: 'absent',
        },
      ],
    },
    {
      name: 'many',
      users: [],
      // Thirty clusters don't fit on one page.
      clusters: [...letters].map((letter) => ({
        clusterId: `cluster-many${letter.repeat(7)}`,
        region: 'us-west-2',
        hsms: [{ state: 'CREATE_IN_PROGRESS' }],
      })),
    },
  ],
}

let sim: RunningFleet
beforeAll(async () => {
  sim = await simulate(fleet)
})
afterAll(() => sim.stop())
const clients: CloudHSMV2Client[] = []
afterEach(() => {
  for (const client of clients.splice(0)) client.destroy()
})

describe('DescribeClusters', () => {
  test('DescribeClusters lists the clusters of the Region in the signature', async () => {
    const { Clusters } = await createClient('us-east-1').send(new DescribeClustersCommand({}))
    expect(Clusters).toHaveLength(1)
    const [cluster] = Clusters ?? []
    expect(cluster).toMatchObject({
      ClusterId: 'cluster-aaaaaaaaaaa',
      State: 'ACTIVE',
      HsmType: 'hsm2m.medium',
      BackupRetentionPolicy: { Type: 'DAYS', Value: '90' },
      TagList: [{ Key: 'stage', Value: 'production' }],
    })
    expect(cluster).not.toHaveProperty('SourceBackupId', expect.anything())
    expect((Date.now() - Number(cluster?.CreateTimestamp)) / 86_400_000).toBeCloseTo(2, 0)
    const hsmStates = (await sim.state()).hsms.filter(
      ({ clusterId }) => clusterId === 'cluster-aaaaaaaaaaa',
    )
    expect(cluster?.Hsms?.map(({ EniIp, HsmId, State }) => ({ HsmId, EniIp, State }))).toEqual(
      hsmStates.map(({ eniIp, hsmId }) => ({ HsmId: hsmId, EniIp: eniIp, State: 'ACTIVE' })),
    )
  })

  test('DescribeClusters returns pages of the requested size, and of 25 by default', async () => {
    async function fetchPageSizes(pageSize?: number): Promise<number[]> {
      const pages: number[] = []
      const input = { client: createClient('us-west-2'), ...(pageSize && { pageSize }) }
      for await (const page of paginateDescribeClusters(input, {}))
        pages.push(page.Clusters?.length ?? -1)
      return pages
    }
    expect(await fetchPageSizes()).toEqual([25, 5])
    expect(await fetchPageSizes(10)).toEqual([10, 10, 10])
    const backups: number[] = []
    for await (const page of paginateDescribeBackups(
      { client: createClient('us-west-2'), pageSize: 20 },
      {},
    )) {
      backups.push(page.Backups?.length ?? -1)
    }
    expect(backups).toEqual([20, 10])
  })

  test('DescribeClusters applies filters, and rejects invalid filters and page sizes', async () => {
    const clusterId = `cluster-many${'c'.repeat(7)}`
    function describeClusters(input: DescribeClustersCommandInput) {
      return createClient('us-west-2').send(new DescribeClustersCommand(input))
    }
    expect(
      (await describeClusters({ Filters: { clusterIds: [clusterId] } })).Clusters?.map(
        ({ ClusterId }) => ClusterId,
      ),
    ).toEqual([clusterId])
    expect((await describeClusters({ Filters: { states: ['DELETED'] } })).Clusters).toEqual([])
    const invalid = 'CloudHsmInvalidRequestException: '
    expect(await outcomeOf(describeClusters({ Filters: { names: ['x'] } }))).toBe(
      `${invalid}Invalid filter name: names`,
    )
    expect(await outcomeOf(describeClusters({ MaxResults: 26 }))).toBe(
      `${invalid}MaxResults must be between 1 and 25`,
    )
  })

  test('DescribeClusters returns an empty list for a Region without clusters', async () => {
    const { Clusters, NextToken } = await createClient('sa-east-1').send(
      new DescribeClustersCommand({}),
    )
    expect(Clusters).toEqual([])
    expect(NextToken).toBeUndefined()
  })
})

describe('DescribeBackups', () => {
  test('DescribeBackups links a clone to its source through the copied backup', async () => {
    const [clone] =
      (await createClient('eu-west-1').send(new DescribeClustersCommand({}))).Clusters ?? []
    const { Backups } = await createClient('eu-west-1').send(
      new DescribeBackupsCommand({ Filters: { backupIds: [clone?.SourceBackupId ?? ''] } }),
    )
    expect(Backups).toHaveLength(1)
    const [copy] = Backups ?? []
    expect(copy).toMatchObject({
      SourceRegion: 'us-east-1',
      SourceCluster: 'cluster-aaaaaaaaaaa',
      BackupState: 'READY',
    })
    const original = await createClient('us-east-1').send(
      new DescribeBackupsCommand({ Filters: { backupIds: [copy?.SourceBackup ?? ''] } }),
    )
    expect(original.Backups).toHaveLength(1)
    expect(original.Backups?.[0]).toMatchObject({ ClusterId: 'cluster-aaaaaaaaaaa' })
    expect(original.Backups?.[0]).not.toHaveProperty('SourceBackup', expect.anything())
    expect(original.Backups?.[0]?.CreateTimestamp).toEqual(copy?.CreateTimestamp)
    const copies = await createClient('eu-west-1').send(
      new DescribeBackupsCommand({ Filters: { sourceBackupIds: [copy?.SourceBackup ?? ''] } }),
    )
    expect(copies.Backups?.map(({ BackupId }) => BackupId)).toEqual([clone?.SourceBackupId])
  })

  test("DescribeBackups lists another account's backup only with Shared", async () => {
    const otherAccountClient = createClient('eu-west-2', otherAccountCredentials())
    const [clone] = (await otherAccountClient.send(new DescribeClustersCommand({}))).Clusters ?? []
    expect(clone?.ClusterId).toBe('cluster-ccccccccccc')
    expect(clone?.Certificates?.ClusterCertificate).toBeUndefined()
    const input = { Filters: { backupIds: [clone?.SourceBackupId ?? ''] } }
    expect((await otherAccountClient.send(new DescribeBackupsCommand(input))).Backups).toEqual([])
    const shared = { ...input, Shared: true }
    const { Backups } = await otherAccountClient.send(new DescribeBackupsCommand(shared))
    expect(Backups?.[0]).toMatchObject({
      SourceCluster: 'cluster-aaaaaaaaaaa',
      SourceRegion: 'us-east-1',
    })
    expect(
      (await createClient('eu-west-2').send(new DescribeClustersCommand({}))).Clusters,
    ).toEqual([])
  })
})

describe('credentials', () => {
  test("AssumeRole is denied for an account that isn't in the fleet", async () => {
    const credentials = fromTemporaryCredentials({
      masterCredentials: fleetCredentials(),
      params: { RoleArn: 'arn:aws:iam::999999999999:role/audit', RoleSessionName: 'test' },
      clientConfig: { region: 'eu-west-2', endpoint: sim.ready.endpoint },
    })
    expect(
      await outcomeOf(createClient('eu-west-2', credentials).send(new DescribeClustersCommand({}))),
    ).toContain('not authorized to perform: sts:AssumeRole')
  })

  test('a request with an unknown access key is rejected', async () => {
    const unknownCaller = createClient('us-east-1', {
      accessKeyId: 'AKIAQQQQQQQQQQQQQQQQ',
      secretAccessKey: 'x',
    })
    expect(await outcomeOf(unknownCaller.send(new DescribeClustersCommand({})))).toMatch(
      /^UnrecognizedClientException: /,
    )
  })

  test.each<[string, Record<string, string>, string]>([
    ['unsigned', {}, 'MissingAuthenticationTokenException'],
    ['signed in another way', { authorization: 'Basic eDp5' }, 'IncompleteSignatureException'],
    ['signed for another service', { authorization: signature('s3') }, 'InvalidSignatureException'],
  ])('a request %s is rejected', async (_, headers, code) => {
    expect(await post(headers, '{}')).toEqual({ status: 400, code })
  })

  test('a request with an unknown operation or invalid JSON is rejected', async () => {
    const authorization = signature('cloudhsm')
    expect(
      await post({ authorization, 'x-amz-target': 'BaldrApiService.InitializeCluster' }, '{}'),
    ).toEqual({
      status: 400,
      code: 'UnknownOperationException',
    })
    expect(await post({ authorization }, '{')).toEqual({
      status: 400,
      code: 'SerializationException',
    })
  })
})

describe('AWS faults', () => {
  function describeClusters(region = 'us-east-1') {
    return createClient(region).send(new DescribeClustersCommand({}))
  }

  test.each([
    ['throttle', 'ThrottlingException: Rate exceeded'],
    ['aws-error', 'CloudHsmInternalFailureException: The service is unavailable'],
    [
      'expired-credentials',
      'ExpiredTokenException: The security token included in the request is expired',
    ],
  ])('%s with --times fails that many calls', async (kind, message) => {
    await sim.fault(kind, '--times', '2')
    expect([
      await outcomeOf(describeClusters()),
      await outcomeOf(describeClusters()),
      await outcomeOf(describeClusters()),
    ]).toEqual([message, message, 'answered'])
  })

  test.each([
    ['region-denied', 'AccessDeniedException: '],
    ['region-not-enabled', 'UnrecognizedClientException: '],
  ])('%s affects one Region until --off', async (kind, message) => {
    await sim.fault(kind, '--region', 'eu-west-1')
    expect(await outcomeOf(describeClusters('eu-west-1'))).toContain(message)
    expect(await outcomeOf(describeClusters('us-east-1'))).toBe('answered')
    await sim.fault(kind, '--region', 'eu-west-1', '--off')
    expect(await outcomeOf(describeClusters('eu-west-1'))).toBe('answered')
  })

  test('aws-reset makes a call of the SDK fail', async () => {
    await sim.fault('aws-reset', '--times', '1')
    expect(await outcomeOf(describeClusters())).not.toBe('answered')
    expect(await outcomeOf(describeClusters())).toBe('answered')
  })

  test('aws-delay holds back the calls to one Region until --off', async () => {
    await sim.fault('aws-delay', '--ms', '3600000', '--region', 'eu-west-1')
    const delayedCall = outcomeOf(describeClusters('eu-west-1'))
    await describeClusters('us-east-1')
    await sim.fault('aws-delay', '--off')
    const laterCall = describeClusters('eu-west-1').then(() => 'the later call')
    expect(await Promise.race([delayedCall, laterCall])).toBe('the later call')
  })

  test('DescribeClusters reflects the faults cluster-state and added', async () => {
    const cluster = ['--cluster', 'cluster-bbbbbbbbbbb']
    await sim.fault('cluster-state', ...cluster, '--state', 'UPDATE_IN_PROGRESS')
    expect((await describeClusters('eu-west-1')).Clusters?.[0]?.State).toBe('UPDATE_IN_PROGRESS')
    await sim.fault('cluster-state', ...cluster, '--off')
    const { hsms } = await sim.fault('added', ...cluster)
    const grownCluster = (await describeClusters('eu-west-1')).Clusters?.[0]
    expect(grownCluster?.State).toBe('ACTIVE')
    expect(grownCluster?.Hsms?.length).toBe(3)
    expect(grownCluster?.Hsms?.[2]?.HsmId).toBe(hsms[0])
    await sim.fault('added', ...cluster, '--off')
    expect((await describeClusters('eu-west-1')).Clusters?.[0]?.Hsms).toHaveLength(2)
  })

  test("DescribeClusters reflects degraded, and shows a replaced HSM's new ID only with --aws-too", async () => {
    const [hsm] = (await sim.state()).hsms.filter(
      ({ clusterId }) => clusterId === 'cluster-bbbbbbbbbbb',
    )
    const hsmFlags = ['--hsm', hsm?.hsmId ?? '']
    async function describeFirstHsm() {
      return (await describeClusters('eu-west-1')).Clusters?.[0]?.Hsms?.[0]
    }
    await sim.fault('degraded', ...hsmFlags)
    expect((await describeFirstHsm())?.State).toBe('DEGRADED')
    await sim.fault('degraded', ...hsmFlags, '--off')
    await sim.fault('replaced', ...hsmFlags)
    expect(await describeFirstHsm()).toMatchObject({ State: 'ACTIVE', HsmId: hsm?.hsmId })
    await sim.fault('replaced', ...hsmFlags, '--off')
    const { hsms } = await sim.fault('replaced', ...hsmFlags, '--aws-too')
    expect((await describeFirstHsm())?.HsmId).toBe(hsms[0])
    await sim.fault('replaced', ...hsmFlags, '--aws-too', '--off')
    expect((await describeFirstHsm())?.HsmId).toBe(hsm?.hsmId)
  })
})

function fleetCredentials() {
  return {
    accessKeyId: sim.env['AWS_ACCESS_KEY_ID'] ?? '',
    secretAccessKey: sim.env['AWS_SECRET_ACCESS_KEY'] ?? '',
  }
}

function createClient(
  region: string,
  credentials: CloudHSMV2ClientConfig['credentials'] = fleetCredentials(),
): CloudHSMV2Client {
  const client = new CloudHSMV2Client({
    region,
    endpoint: sim.ready.endpoint,
    credentials,
    maxAttempts: 1,
  })
  clients.push(client)
  return client
}

function otherAccountCredentials() {
  return fromTemporaryCredentials({
    masterCredentials: fleetCredentials(),
    params: { RoleArn: `arn:aws:iam::${OTHER_ACCOUNT}:role/audit`, RoleSessionName: 'test' },
    clientConfig: { region: 'eu-west-2', endpoint: sim.ready.endpoint },
  })
}

/** Returns the name and message of a call's error, or `answered` if it succeeds. */
async function outcomeOf(call: Promise<unknown>): Promise<string> {
  try {
    await call
  } catch (error) {
    return `${(error as Error).name}: ${(error as Error).message}`
  }
  return 'answered'
}

/**
 * Returns a well-formed header. The simulator reads the scope and doesn't recompute the signature.
 */
function signature(service: string): string {
  const scope = `AKIAKFJKNDQ2CP2USMX5/20260101/us-east-1/${service}/aws4_request`
  return `AWS4-HMAC-SHA256 Credential=${scope}, SignedHeaders=host, Signature=${'0'.repeat(64)}`
}

async function post(
  headers: Record<string, string>,
  body: string,
): Promise<{ status: number; code: string }> {
  const response = await fetch(sim.ready.endpoint, {
    method: 'POST',
    headers: { 'x-amz-target': 'BaldrApiService.DescribeClusters', ...headers },
    body,
  })
  const { __type } = (await response.json()) as { __type: string }
  return { status: response.status, code: __type }
}
