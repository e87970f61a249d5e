import { expect, test } from '@jest/globals'
import { discoverClusters } from '../../src/clusters/discovery/discover-clusters.js'
import type { AwsFailure } from '../../src/common/problems/aws-failure.js'
import { FixtureApi, fixture } from '../helpers/aws-fixtures.js'
import { type ClusterSource, hsmOf, MemoryClusterSource, twoClones } from '../helpers/clusters.js'
import { run } from '../helpers/run-command.js'

const A = 'cluster-aaaaaaaaaaa'
const B = 'cluster-bbbbbbbbbbb'
const C = 'cluster-ccccccccccc'
const { a, b } = twoClones()

/** Real discovery over the AWS answers of a fixture. */
const aws = (
  name: string,
  failures: Partial<Record<string, AwsFailure['kind']>> = {},
): ClusterSource => ({
  discover: (scope) => discoverClusters(new FixtureApi(fixture(name), failures), scope),
})
const list = (source: ClusterSource, ...flags: string[]) =>
  run(['clusters', 'list', ...flags], source)
const generate = (aws: ClusterSource, source: string, destination: string) =>
  run(['config', 'generate', '--source', source, '--destination', destination, '--out', '-'], aws)

delete process.env['AWS_ENDPOINT_URL']
delete process.env['LOCKSTEP_REGIONS']

test('clusters list groups clones, original first, and ends with the next command', async () => {
  const { stdout, stderr, exitCode } = await list(aws('three-regions-mixed'))
  expect([exitCode, stderr]).toEqual([0, ''])
  expect(stdout.trimEnd().split('\n')).toEqual([
    '2 clones of each other',
    `  us-east-1  ${A}  3 HSMs  hsm2m.medium`,
    `  eu-west-1  ${B}  2 HSMs  hsm2m.medium`,
    'No clone seen from here',
    expect.stringMatching(`^  ap-south-1  ${C}  0 HSMs`),
    "Searched only ap-south-1, eu-west-1, us-east-1. Other accounts weren't searched.",
    'Write them to lockstep.yaml:',
    '  lockstep families init',
  ])
})

test('clusters list --verbose adds each HSM, and why the clusters are clones', async () => {
  const { stdout } = await list(aws('three-regions-mixed'), '--verbose')
  expect(stdout).toMatch(/^ {4}hsm-bbbbbbbbbb2 +10\.2\.0\.11 +eu-west-1a +ACTIVE$/m)
  expect(stdout).toMatch(/^ {2}Why: same cluster certificate/m)
})

test("clusters list marks what isn't ACTIVE, and escapes control characters from AWS", async () => {
  const degraded = {
    ...a,
    state: 'AC\u001b[2JTIVE',
    hsms: [hsmOf('a', 2), hsmOf('a', 3, { state: 'DEGRADED' })],
  }
  expect((await list(new MemoryClusterSource([degraded, b]))).stdout).toContain(
    'AC\\x1b[2JTIVE, 1 not ACTIVE',
  )
})

test('clusters list names the profile and account, and repeats them in the next command', async () => {
  const flags = ['--profile', 'prod', '--role-arn', 'arn:aws:iam::111122223333:role/HsmReader']
  const { stdout } = await list(aws('unrelated'), ...flags)
  expect(stdout).toContain('profile prod, account 111122223333')
  expect(stdout).toMatch(/lockstep families init --profile.prod --role-arn.arn:/)
})

test('clusters list --json has clusters, their HSMs and their families', async () => {
  const { clusters, families, problems } = JSON.parse(
    (await list(aws('three-regions-mixed'), '--json')).stdout,
  )
  const clones = families.find(({ clusterIds }: { clusterIds: string[] }) => clusterIds.includes(A))
  expect([clones.clusterIds, problems]).toEqual([[A, B], []])
  expect(clusters).toMatchObject([
    { clusterId: C },
    {
      ...{
        clusterId: B,
        region: 'eu-west-1',
        profile: null,
        state: 'ACTIVE',
        hsmType: 'hsm2m.medium',
        mode: 'FIPS',
      },
      ...{ sourceBackupId: 'backup-bbbbbbbbbb2', family: clones.family },
      hsms: [
        {
          hsmId: 'hsm-bbbbbbbbbb2',
          eniIp: '10.2.0.11',
          availabilityZone: 'eu-west-1a',
          state: 'ACTIVE',
        },
        {},
      ],
    },
    { clusterId: A, family: clones.family },
  ])
})

test('clusters list without clusters says where it searched', async () => {
  const api = new FixtureApi({ 'eu-west-1': { Clusters: [], Backups: [] } })
  const { stdout, exitCode } = await list({
    discover: (scope) => discoverClusters(api, scope),
  })
  expect([exitCode, stdout]).toEqual([
    0,
    expect.stringMatching(/^No clusters seen from here\nSearched only eu-west-1\./),
  ])
})

test.each([
  [[]],
  [['--json']],
])('clusters list %j names a denied Region on stderr, and exits with 6', async (flags) => {
  const { stdout, stderr, exitCode } = await list(
    aws('three-regions-mixed', { 'us-east-1': 'denied' }),
    ...flags,
  )
  expect([exitCode, stdout]).toEqual([6, expect.stringContaining(B)])
  expect(stderr).toContain(
    'Incomplete: us-east-1 denied cloudhsm:DescribeClusters: AccessDeniedException: made to fail: denied\nAllow',
  )
})

test("clusters list doesn't rule out clones in a Region that didn't answer", async () => {
  const { stdout } = await list(aws('two-regions-one-family', { 'eu-west-1': 'unreachable' }))
  expect(stdout).toMatch(/^No clone seen in the Regions that answered\n/)
})

test("clusters list names a Region that isn't enabled, and exits with 6 only if you asked for it", async () => {
  const source = aws('three-regions-mixed', { 'ap-east-1': 'not-enabled' })
  expect(await list(source)).toEqual({
    exitCode: 0,
    stdout: expect.stringContaining('Not enabled for these credentials: ap-east-1.'),
    stderr: '',
  })
  expect((await list(source, '--region=ap-east-1', '--region=us-east-1')).exitCode).toBe(6)
})

test('clusters list exits with 6 if a Region that every account has rejects the credentials', async () => {
  const { exitCode, stderr } = await list(
    aws('three-regions-mixed', { 'us-east-1': 'not-enabled' }),
  )
  expect([exitCode, stderr]).toEqual([
    6,
    expect.stringContaining('us-east-1 rejected the credentials'),
  ])
})

test("clusters list exits with 6 if AWS's records conflict", async () => {
  const { stderr, exitCode } = await list(aws('lineage-against-certificates'))
  expect([exitCode, stderr]).toEqual([
    6,
    expect.stringMatching(/records conflict: .* different cluster certificates/),
  ])
})

test.each([
  ['NO_CREDENTIALS', 'no-credentials'],
  ['DISCOVERY_FAILED', 'unreachable'],
] as const)("clusters list fails with %s and AWS's message if every Region is %s", async (code, kind) => {
  const { stdout, stderr, exitCode } = await list(
    aws('two-regions-one-family', { 'eu-west-1': kind, 'us-east-1': kind }),
  )
  expect([exitCode, stdout]).toEqual([3, ''])
  expect(stderr).toMatch(new RegExp(`made to fail: ${kind}.*Code: ${code}`, 's'))
})

test('clusters list refuses a malformed Region without asking AWS', async () => {
  const source = new MemoryClusterSource([a])
  const { stderr, exitCode } = await list(source, '--region', 'us-east1')
  expect([exitCode, stderr, source.scopes]).toEqual([2, expect.stringContaining('us-east-1'), []])
})

test('a command suggests the cluster that a misspelled ID may mean', async () => {
  const { stderr, exitCode } = await generate(aws('unrelated'), A, 'cluster-bbbbbbbbbbz')
  expect([exitCode, stderr]).toEqual([3, expect.stringContaining(`Did you mean eu-west-1/${B}?`)])
})

test.each([
  B,
  `eu-west-1/${B}`,
])("a command doesn't call %s missing if its Region didn't answer", async (ref) => {
  const { stderr } = await generate(
    aws('two-regions-one-family', { 'eu-west-1': 'unreachable' }),
    A,
    ref,
  )
  expect(stderr).toContain(`Error: can't check whether ${ref} exists\n`)
  expect(stderr).toContain("eu-west-1 didn't answer")
})

test('a command uses the profile in a cluster reference', async () => {
  const refs = [`prod:us-east-1/${A}`, `prod:eu-west-1/${B}`] as const
  expect((await generate(aws('two-regions-one-family'), ...refs)).exitCode).toBe(0)
})
