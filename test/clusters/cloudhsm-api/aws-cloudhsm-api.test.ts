import { once } from 'node:events'
import { createServer, type RequestListener, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { CloudHSMV2Client } from '@aws-sdk/client-cloudhsm-v2'
import { afterAll, afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals'
import nock from 'nock'
import { ApiFailure } from '../../../src/aws/failure.js'
import {
  AwsCloudHsmApi,
  type CallLimits,
} from '../../../src/clusters/cloudhsm-api/aws-cloudhsm-api.js'
import { RegionApi } from '../../../src/clusters/cloudhsm-api/region-api.js'
import type { Place, PlaceApi } from '../../../src/clusters/discovery/ports.js'
import type { RegionName } from '../../../src/common/ids.js'
import type { OnSilence, SilenceWatch } from '../../../src/common/silence.js'
import { awsContext } from '../../helpers/aws-context.js'
import { clearSettings } from '../../helpers/aws-environment.js'
import { wordedFailure } from '../../helpers/aws-failure.js'
import { fixture } from '../../helpers/aws-fixtures.js'
import { useNock } from '../../helpers/nock.js'

useNock()

const EU = 'eu-west-1' as RegionName
const quick = { callMs: 2_000, placeMs: 5_000 }
const place = (more: Partial<Place> = {}): Place => ({
  region: EU,
  profile: null,
  named: true,
  ...more,
})

const aws = (operation: string, region = 'eu-west-1'): nock.Interceptor =>
  nock(`https://cloudhsmv2.${region}.amazonaws.com`)
    .matchHeader('x-amz-target', `BaldrApiService.${operation}`)
    .matchHeader('authorization', new RegExp(`/${region}/cloudhsm/aws4_request`))
    .post('/')

const awsWith = (
  operation: string,
  body: (sent: Record<string, unknown>) => boolean,
): nock.Interceptor =>
  nock('https://cloudhsmv2.eu-west-1.amazonaws.com')
    .matchHeader('x-amz-target', `BaldrApiService.${operation}`)
    .post('/', body)

const opened: PlaceApi[] = []
afterEach(() => {
  for (const region of opened.splice(0)) region.close()
})

const open = async (
  limits: Partial<CallLimits> = {},
  from = place(),
  endpoint?: string,
  watch?: SilenceWatch,
): Promise<PlaceApi> => {
  const region = await new AwsCloudHsmApi({
    signIn: awsContext().signIn,
    regions: [EU],
    limits: { ...quick, ...limits },
    watch,
  }).open(from, endpoint)
  opened.push(region)
  return region
}

const failureOf = async (asked: Promise<unknown>): Promise<{ kind: string; message: string }> => {
  try {
    await asked
  } catch (error) {
    if (!(error instanceof ApiFailure)) throw error
    const { kind, message } = wordedFailure(error)
    return { kind, message }
  }
  throw new Error('nothing failed')
}

const KEYS = {
  AWS_ACCESS_KEY_ID: 'AKIATESTTESTTESTTEST',
  AWS_SECRET_ACCESS_KEY: 'TEST-SECRET-adapter',
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: '/dev/null',
  AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
}
const saved = { ...process.env }
beforeEach(() => {
  clearSettings()
  Object.assign(process.env, KEYS)
})
afterEach(() => {
  process.env = { ...saved }
})

describe('DescribeClusters', () => {
  test('DescribeClusters reads every page, also after an empty one', async () => {
    const us = fixture('two-regions-one-family')['us-east-1']?.Clusters
    const eu = fixture('two-regions-one-family')['eu-west-1']?.Clusters
    awsWith('DescribeClusters', (sent) => sent['NextToken'] === undefined).reply(200, {
      Clusters: us,
      NextToken: 't1',
    })
    awsWith('DescribeClusters', (sent) => sent['NextToken'] === 't1').reply(200, {
      Clusters: [],
      NextToken: 't2',
    })
    awsWith('DescribeClusters', (sent) => sent['NextToken'] === 't2').reply(200, {
      Clusters: eu,
      NextToken: '',
    })
    const clusters = await (await open()).describeClusters()
    expect(clusters.map(({ clusterId }) => clusterId)).toEqual([
      'cluster-aaaaaaaaaaa',
      'cluster-bbbbbbbbbbb',
    ])
    expect(nock.isDone()).toBe(true)
  })

  test('DescribeClusters reads mode, HSM type and IPv6 address', async () => {
    const [cluster] = fixture('two-regions-one-family')['eu-west-1']?.Clusters ?? []
    const hsms = [
      { ...cluster?.Hsms?.[1], EniIpV6: '2001:DB8:0:0::5', HsmType: 'hsm2m.medium' },
      cluster?.Hsms?.[0],
    ]
    const HsmTypeRollbackExpiration = 1_796_000_000.5
    aws('DescribeClusters').reply(200, {
      Clusters: [{ ...cluster, HsmTypeRollbackExpiration, Hsms: hsms }],
    })
    expect(await (await open()).describeClusters()).toEqual([
      {
        clusterId: 'cluster-bbbbbbbbbbb',
        region: 'eu-west-1',
        profile: null,
        state: 'ACTIVE',
        hsmType: 'hsm2m.medium',
        hsmTypeRollbackExpiration: '2026-11-30T00:53:20.500Z',
        mode: 'FIPS',
        networkType: 'IPV4',
        sourceBackupId: 'backup-bbbbbbbbbb2',
        certificate: expect.stringMatching(/^-----BEGIN CERTIFICATE-----/),
        certificateFingerprint: expect.stringMatching(/^[0-9a-f]{64}$/),
        hsms: [
          {
            hsmId: 'hsm-bbbbbbbbbb2',
            hsmType: null,
            eniIp: '10.2.0.11',
            eniIpV6: null,
            availabilityZone: 'eu-west-1a',
            state: 'ACTIVE',
          },
          {
            hsmId: 'hsm-bbbbbbbbbb3',
            hsmType: 'hsm2m.medium',
            eniIp: '10.2.0.12',
            eniIpV6: '2001:db8::5',
            availabilityZone: 'eu-west-1b',
            state: 'ACTIVE',
          },
        ],
      },
    ])
  })

  test('a cluster is read despite a missing mode, an unknown state and an invalid certificate', async () => {
    const bare = { ClusterId: 'cluster-bbbbbbbbbbb', State: 'HIBERNATING', HsmType: 'hsm9.large' }
    const Certificates = { ClusterCertificate: 'not a certificate' }
    aws('DescribeClusters').reply(200, {
      Clusters: [
        {
          ...bare,
          Certificates,
          SourceBackupId: 'arn:aws:cloudhsm:eu-west-1:1:backup/backup-bbbbbbbbbb2',
        },
      ],
    })
    expect((await (await open()).describeClusters())[0]).toMatchObject({
      state: 'HIBERNATING',
      hsmType: 'hsm9.large',
      mode: null,
      certificateFingerprint: null,
      sourceBackupId: 'backup-bbbbbbbbbb2',
      hsms: [],
    })
  })

  test('a repeated page token is an error', async () => {
    aws('DescribeClusters').times(2).reply(200, { Clusters: [], NextToken: 'again' })
    expect(await failureOf((await open()).describeClusters())).toEqual({
      kind: 'failed',
      message: 'the same page token came twice',
    })
  })

  test.each([
    ['null', { Clusters: null }],
    ['an empty object', {}],
  ])('%s instead of a list is an error, not an empty list', async (_, body) => {
    aws('DescribeClusters').reply(200, body)
    expect(await failureOf((await open()).describeClusters())).toEqual({
      kind: 'failed',
      message: 'the response has no Clusters',
    })
  })
})

describe('unusual responses', () => {
  const cluster = { ClusterId: 'cluster-bbbbbbbbbbb', State: 'ACTIVE', HsmType: 'hsm2m.medium' }
  const hsm = { HsmId: 'hsm-bbbbbbbbbb2', EniIp: '10.2.0.11', State: 'ACTIVE' }
  const uuid = '0b0c6b1e-1111-4222-8333-444455556666'
  // The SDK would print unexpected values with a stack trace.
  const printed = jest.spyOn(console, 'warn').mockImplementation(() => undefined)
  afterEach(() => {
    const lines = printed.mock.calls.length
    printed.mockClear()
    expect(lines).toBe(0)
  })
  afterAll(() => printed.mockRestore())

  test.each([
    [
      'a time out of range',
      { ...cluster, HsmTypeRollbackExpiration: 1e30 },
      { hsmTypeRollbackExpiration: null },
    ],
    [
      'longer IDs with all digits',
      {
        ...cluster,
        ClusterId: 'cluster-0a1b2c3d4e5f60718',
        Hsms: [{ ...hsm, HsmId: 'hsm-0a1b2c3d4e5f60718' }],
      },
      { clusterId: 'cluster-0a1b2c3d4e5f60718', hsms: [{ hsmId: 'hsm-0a1b2c3d4e5f60718' }] },
    ],
    [
      'nulls in every place',
      {
        ClusterId: cluster.ClusterId,
        State: null,
        HsmType: null,
        Mode: null,
        Hsms: null,
        Certificates: null,
      },
      { state: 'UNKNOWN', hsmType: 'unknown', mode: null, hsms: [], certificateFingerprint: null },
    ],
    [
      'values of the wrong type',
      { ...cluster, State: { Name: 'ACTIVE' }, HsmType: 7, TagList: 'none' },
      { state: 'UNKNOWN', hsmType: 'unknown' },
    ],
  ])('a cluster with %s is read', async (_, sent, read) => {
    aws('DescribeClusters').reply(200, { Clusters: [sent], NextToken: null })
    expect(await (await open()).describeClusters()).toMatchObject([read])
  })

  test("a cluster's Name tag is read only if it's a plain word", async () => {
    const Clusters = ['pay_1', '--yes', '../a', 'a b', 'a\n', 'a'.repeat(65)].map((Value) => ({
      ...cluster,
      TagList: [{ Key: 'Name', Value }],
    }))
    aws('DescribeClusters').reply(200, { Clusters })
    const read = await (await open()).describeClusters()
    expect(read.map(({ nameTag }) => nameTag).filter(Boolean)).toEqual(['pay_1'])
  })

  test.each([
    ['no ID', { Clusters: [{ State: 'ACTIVE' }] }, 'the response has no ClusterId'],
    [
      'a UUID as ID',
      { Clusters: [{ ...cluster, ClusterId: uuid }] },
      `the response has an invalid ClusterId: "${uuid}"`,
    ],
    [
      'a path as ID',
      { Clusters: [{ ...cluster, ClusterId: '../../etc' }] },
      'the response has an invalid ClusterId: "../../etc"',
    ],
    [
      'an HSM without ID',
      { Clusters: [{ ...cluster, Hsms: [{ State: 'ACTIVE' }] }] },
      'the response has no HsmId in cluster-bbbbbbbbbbb',
    ],
    [
      'an invalid address',
      { Clusters: [{ ...cluster, Hsms: [{ ...hsm, EniIp: 'hsm.local' }] }] },
      'the response has an invalid EniIp in hsm-bbbbbbbbbb2: "hsm.local"',
    ],
    ['null for a cluster', { Clusters: [null] }, 'the response has an invalid Clusters: [null]'],
    [
      'text for the HSMs',
      { Clusters: [{ ...cluster, Hsms: 'two' }] },
      'the response has an invalid Hsms in cluster-bbbbbbbbbbb: "two"',
    ],
    [
      'text for a time',
      { Clusters: [{ ...cluster, CreateTimestamp: 'x' }] },
      'TypeError: Expected real number, got implicit NaN',
    ],
    ['null for the answer', null, 'the response has no Clusters'],
    ['text for the answer', '"hello"', 'the response has no Clusters'],
    ['half an answer', '{"Clusters":[', "the response isn't JSON (HTTP 200)"],
  ])('a response with %s is an error that names it', async (_, body, message) => {
    aws('DescribeClusters').reply(200, typeof body === 'string' ? body : JSON.stringify(body))
    expect(await failureOf((await open()).describeClusters())).toEqual({ kind: 'failed', message })
  })

  test.each([
    ['null', 'null', 'HTTP 400'],
    ['nothing', '', 'HTTP 400'],
    ['numbers', '{"__type":5,"message":7}', '5: 7'],
    [
      'an unknown kind',
      '{"__type":"CloudHsmNewException","Message":"wait"}',
      'CloudHsmNewException: wait',
    ],
  ])('an AWS error that contains %s gets a readable message', async (_, body, message) => {
    aws('DescribeClusters').reply(400, body)
    expect(await failureOf((await open()).describeClusters())).toMatchObject({ message })
  })

  test('a backup record with values of the wrong type is read without them', async () => {
    const BackupId = 'backup-bbbbbbbbbb2'
    const record = {
      BackupId,
      BackupArn: 5,
      ClusterId: { a: 1 },
      SourceRegion: 'us-east-1',
    }
    aws('DescribeBackups').reply(200, { Backups: [record] })
    expect(await (await open()).describeBackups([BackupId])).toMatchObject([
      { backupId: BackupId, account: null, clusterId: null, sourceRegion: 'us-east-1' },
    ])
  })
})

describe('retries', () => {
  test.each([
    'ThrottlingException',
    'CloudHsmServiceException',
  ])('a call that gets a %s is retried', async (__type) => {
    const refused = aws('DescribeClusters').reply(400, { __type, message: 'Try again' })
    const answered = aws('DescribeClusters').reply(200, { Clusters: [] })
    expect(await (await open()).describeClusters()).toEqual([])
    expect([refused.isDone(), answered.isDone()]).toEqual([true, true])
  })

  test.each([
    [
      'a server fault',
      500,
      { __type: 'CloudHsmInternalFailureException', message: 'oops' },
      'CloudHsmInternalFailureException: oops',
    ],
    ['an error page', 502, '<html>Bad Gateway</html>', "the response isn't JSON (HTTP 502)"],
  ])('%s that persists is retried up to the limit', async (_, status, body, message) => {
    let requests = 0
    aws('DescribeClusters')
      .times(20)
      .reply(() => {
        requests += 1
        return [status, body]
      })
    expect(await failureOf((await open({ attempts: 3 })).describeClusters())).toEqual({
      kind: 'failed',
      message,
    })
    expect(requests).toBe(3)
  })

  test.each([
    ['CloudHsmAccessDeniedException', 'denied'],
    ['com.amazonaws.cloudhsmv2#AccessDeniedException', 'denied'],
    ['UnrecognizedClientException', 'not-enabled'],
    ['InvalidClientTokenId', 'not-enabled'],
    ['ExpiredTokenException', 'no-credentials'],
    ['CloudHsmInvalidRequestException', 'rejected'],
  ])('%s is %s after one request', async (__type, kind) => {
    let requests = 0
    aws('DescribeClusters')
      .times(5)
      .reply(() => {
        requests += 1
        return [400, { __type, message: 'no' }]
      })
    const name = __type.split('#').at(-1)
    expect(await failureOf((await open()).describeClusters())).toEqual({
      kind,
      message: `${name}: no`,
    })
    expect(requests).toBe(1)
  })

  test('an AWS error message becomes one line', async () => {
    aws('DescribeClusters').reply(400, {
      __type: 'CloudHsmInvalidRequestException',
      message: '\u001b[2Jgone\r\nok',
    })
    const { message } = await failureOf((await open()).describeClusters())
    expect(message).toBe('CloudHsmInvalidRequestException: \u001b[2Jgone ok')
  })
})

describe('a custom endpoint', () => {
  let server: Server
  let url: string
  const start = async (listener: RequestListener): Promise<void> => {
    server = createServer(listener)
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  }
  afterEach(async () => {
    server.closeAllConnections()
    await new Promise((resolve) => server.close(resolve))
  })

  test('an endpoint that never responds times out on every attempt', async () => {
    let requests = 0
    await start(() => {
      requests += 1
    })
    const region = await open({ callMs: 500, attempts: 2 }, place(), url)
    expect(await failureOf(region.describeClusters())).toEqual({
      kind: 'unreachable',
      message: `${new URL(url).host} timed out`,
    })
    expect(requests).toBe(2)
  })

  test('an endpoint that stops in mid-response is unreachable', async () => {
    await start((_: unknown, response: { write(text: string): void }) =>
      response.write('{"Clusters":['),
    )
    const region = await open({ placeMs: 60 }, place(), url)
    expect((await failureOf(region.describeClusters())).kind).toBe('unreachable')
  })

  test('a Region that is silent is named, and the signal then ends the wait for it', async () => {
    await start(() => undefined)
    const end = jest.fn()
    const watch = { onSilence: jest.fn<OnSilence>(() => end), signal: AbortSignal.abort() }
    const region = await open({ placeMs: 900 }, place(), url, watch)
    expect((await failureOf(region.describeClusters())).message).toContain('within 0.3 s')
    region.close()
    expect(watch.onSilence.mock.calls).toEqual([[{ kind: 'aws', region: EU }, 600]])
    expect(end).toHaveBeenCalledTimes(1)
  })

  test('an endpoint that hangs is abandoned at the deadline of its Region', async () => {
    await start(() => undefined)
    // Only the deadline can end this call before the test times out.
    const region = await open({ callMs: 600_000, placeMs: 150, attempts: 50 }, place(), url)
    expect(await failureOf(region.describeClusters())).toEqual({
      kind: 'unreachable',
      message: 'no answer within 0.2 s',
    })
  })

  test('a connection that is reset is retried', async () => {
    let requests = 0
    await start((request, response) => {
      requests += 1
      if (requests === 1) request.socket.destroy()
      else response.end('{"Clusters":[]}')
    })
    expect(await (await open({}, place(), url)).describeClusters()).toEqual([])
  })

  test('an endpoint that refuses the connection is unreachable', async () => {
    await start(() => undefined)
    const region = await open({ attempts: 1 }, place(), 'http://127.0.0.1:9')
    expect(await failureOf(region.describeClusters())).toEqual({
      kind: 'unreachable',
      message: 'connect ECONNREFUSED 127.0.0.1:9',
    })
  })
})

test.each([
  ['ap-east-2', false, 'not-enabled'],
  ['ap-east-2', true, 'unreachable'],
  ['eu-west-1', false, 'unreachable'],
])('an unknown host in %s (named: %s) is %s', async (region, named, kind) => {
  aws('DescribeClusters', region).replyWithError(
    Object.assign(new Error('ENOTFOUND'), { code: 'ENOTFOUND' }),
  )
  const api = await open({ attempts: 1 }, place({ region: region as RegionName, named }))
  expect((await failureOf(api.describeClusters())).kind).toBe(kind)
})

describe('DescribeBackups', () => {
  const [record] = fixture('two-regions-one-family')['eu-west-1']?.Backups ?? []

  test('the account of a backup comes from its ARN', async () => {
    aws('DescribeBackups').reply(200, { Backups: [record] })
    expect(await (await open()).describeBackups(['backup-bbbbbbbbbb2'])).toEqual([
      {
        backupId: 'backup-bbbbbbbbbb2',
        region: 'eu-west-1',
        account: '111122223333',
        clusterId: 'cluster-aaaaaaaaaaa',
        sourceRegion: 'us-east-1',
        sourceBackup: 'backup-aaaaaaaaaa2',
        sourceCluster: 'cluster-aaaaaaaaaaa',
      },
    ])
  })

  test('a backup that the account lacks is looked up among shared backups', async () => {
    awsWith('DescribeBackups', (sent) => sent['Shared'] === undefined).reply(200, { Backups: [] })
    awsWith('DescribeBackups', (sent) => sent['Shared'] === true).reply(200, { Backups: [record] })
    expect(await (await open()).describeBackups(['backup-bbbbbbbbbb2'])).toHaveLength(1)
  })

  test('everyBackup lists own and shared backups once each, with their times', async () => {
    const shared = { ...record, BackupId: 'backup-sssssssssss', BackupState: 'PENDING_DELETION' }
    awsWith(
      'DescribeBackups',
      (sent) => sent['Shared'] === undefined && sent['Filters'] === undefined,
    ).reply(200, {
      Backups: [record],
    })
    awsWith('DescribeBackups', (sent) => sent['Shared'] === true).reply(200, {
      Backups: [record, shared],
    })
    const found = await (await open()).everyBackup()
    expect(found.map(({ backupId, state }) => [backupId, state])).toEqual([
      ['backup-bbbbbbbbbb2', 'READY'],
      ['backup-sssssssssss', 'PENDING_DELETION'],
    ])
    expect(found[0]?.createdAt).toBe(
      new Date((record?.CreateTimestamp as unknown as number) * 1000).toISOString(),
    )
  })

  test('one purged backup does not hide the others of the list', async () => {
    nock('https://cloudhsmv2.eu-west-1.amazonaws.com')
      .persist()
      .post('/', (sent: { Filters: { backupIds: string[] } }) =>
        sent.Filters.backupIds.includes('backup-ggggggggggg'),
      )
      .reply(400, { __type: 'CloudHsmResourceNotFoundException', message: 'no such backup' })
    nock('https://cloudhsmv2.eu-west-1.amazonaws.com')
      .persist()
      .post('/')
      .reply(200, { Backups: [record] })
    const found = await (await open()).describeBackups(['backup-bbbbbbbbbb2', 'backup-ggggggggggg'])
    expect(found.map(({ backupId }) => backupId)).toEqual(['backup-bbbbbbbbbb2'])
  })
})

describe('credentials', () => {
  test('missing credentials are reported with their profile', async () => {
    delete process.env['AWS_ACCESS_KEY_ID']
    delete process.env['AWS_SECRET_ACCESS_KEY']
    expect(await failureOf(open())).toEqual({
      kind: 'no-credentials',
      message: 'default credentials: Could not load credentials from any providers',
    })
    const { kind, message } = await failureOf(open({}, place({ profile: 'missing' })))
    expect([kind, message]).toEqual(['no-credentials', `profile "missing" doesn't exist`])
  })

  test('a role is assumed once for all Regions, with its external ID', async () => {
    let assumed = 0
    const answer = `<AssumeRoleResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/"><AssumeRoleResult><Credentials>
      <AccessKeyId>ASIATESTTESTTESTTEST</AccessKeyId><SecretAccessKey>TEST-SECRET-role</SecretAccessKey>
      <SessionToken>token</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration></Credentials>
      </AssumeRoleResult></AssumeRoleResponse>`
    nock(/sts\..*amazonaws\.com/)
      .post(
        '/',
        (sent: Record<string, string>) =>
          sent['ExternalId'] === 'x1' && sent['RoleSessionName'] === 'lockstep',
      )
      .times(9)
      .reply(() => {
        assumed += 1
        return [200, answer]
      })
    const roleArn = 'arn:aws:iam::111122223333:role/HsmReader'
    const regions = ['eu-west-1', 'us-east-1', 'us-east-2'] as RegionName[]
    for (const region of regions) {
      nock(`https://cloudhsmv2.${region}.amazonaws.com`)
        .matchHeader('authorization', /Credential=ASIATESTTESTTESTTEST\//)
        .post('/')
        .reply(200, { Clusters: [] })
    }
    const api = new AwsCloudHsmApi({ signIn: awsContext().signIn, regions, limits: quick })
    await Promise.all(
      regions.map(async (region) => {
        const regionApi = await api.open(place({ region, roleArn, externalId: 'x1' }))
        await regionApi.describeClusters().finally(() => regionApi.close())
      }),
    )
    expect(assumed).toBe(1)
    expect(nock.pendingMocks().filter((mock) => !mock.includes('sts'))).toEqual([])
  })

  test('a role that may not be assumed is denied, and named', async () => {
    nock(/sts\..*amazonaws\.com/)
      .post('/')
      .reply(
        403,
        '<ErrorResponse><Error><Code>AccessDenied</Code><Message>not allowed</Message></Error></ErrorResponse>',
      )
    const roleArn = 'arn:aws:iam::111122223333:role/HsmReader'
    const { kind, message } = await failureOf(open({}, place({ roleArn })))
    expect(kind).toBe('denied')
    expect(message).toContain(`assuming ${roleArn}: AccessDenied: not allowed`)
  })
})

test("a Region that throttles until the deadline isn't called silent", async () => {
  const client = new CloudHSMV2Client({ region: EU })
  jest.spyOn(client, 'send').mockImplementation(async (_, options) => {
    await once((options as { abortSignal: AbortSignal }).abortSignal, 'abort')
    throw new Error('aborted')
  })
  const onSilence = jest.fn<OnSilence>()
  const region = new RegionApi(client, place(), 30, () => new Error('Rate exceeded'), { onSilence })
  opened.push(region)
  expect((await failureOf(region.describeClusters())).kind).toBe('throttled')
  expect(onSilence).not.toHaveBeenCalled()
})
