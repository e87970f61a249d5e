import {
  CreateSecretCommand,
  DeleteSecretCommand,
  DescribeSecretCommand,
  GetSecretValueCommand,
  PutSecretValueCommand,
  SecretsManagerClient,
  UpdateSecretVersionStageCommand,
} from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { SecretVersions } from '../../../src/simulator/aws/secret-versions.js'
import { accessTo, fleetFixture, type RunningFleet, simulate } from '../../helpers/simulator.js'

const ID = 'hsm/payments'
const [T1, T2, T3] = ['1', '2', '3'].map((digit) => digit.repeat(32)) as [string, string, string]

describe('the simulated Secrets Manager', () => {
  let sim: RunningFleet
  let region = 0
  /** Each test gets its own Region, so that it doesn't see the secrets of other tests. */
  const fresh = (): SecretsManagerClient => {
    region += 1
    return new SecretsManagerClient(accessTo(sim, `eu-west-${region}`))
  }
  beforeAll(async () => {
    sim = await simulate(fleetFixture('two-hsms.yaml'))
  })
  afterAll(() => sim.stop())

  const put = (
    client: SecretsManagerClient,
    token: string,
    text: string,
    ...VersionStages: string[]
  ) =>
    client.send(
      new PutSecretValueCommand({
        SecretId: ID,
        ClientRequestToken: token,
        SecretString: text,
        VersionStages,
      }),
    )
  const labels = async (client: SecretsManagerClient) =>
    (await client.send(new DescribeSecretCommand({ SecretId: ID }))).VersionIdsToStages ?? {}
  const move = (client: SecretsManagerClient, VersionStage: string, from?: string, to?: string) =>
    client.send(
      new UpdateSecretVersionStageCommand({
        SecretId: ID,
        VersionStage,
        ...(from !== undefined && { RemoveFromVersionId: from }),
        ...(to !== undefined && { MoveToVersionId: to }),
      }),
    )

  test('a secret is found by name, ARN or partial ARN, but only in its Region', async () => {
    const client = fresh()
    const { ARN } = await client.send(new CreateSecretCommand({ Name: ID, SecretString: 'one' }))
    for (const SecretId of [ID, ARN, ARN?.slice(0, -7)]) {
      expect((await client.send(new GetSecretValueCommand({ SecretId }))).SecretString).toBe('one')
    }
    await expect(fresh().send(new DescribeSecretCommand({ SecretId: ID }))).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
    })
    await expect(client.send(new CreateSecretCommand({ Name: ID }))).rejects.toMatchObject({
      name: 'ResourceExistsException',
    })
  })

  test("a secret's first version gets AWSCURRENT, whatever label is requested", async () => {
    const client = fresh()
    await client.send(new CreateSecretCommand({ Name: ID }))
    expect(await labels(client)).toEqual({})
    await expect(client.send(new GetSecretValueCommand({ SecretId: ID }))).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
    })
    await put(client, T1, 'one', 'AWSPENDING')
    expect(await labels(client)).toEqual({ [T1]: ['AWSPENDING', 'AWSCURRENT'] })
  })

  test('moving AWSCURRENT requires the version that has it, which then gets AWSPREVIOUS', async () => {
    const client = fresh()
    await client.send(
      new CreateSecretCommand({ Name: ID, SecretString: 'one', ClientRequestToken: T1 }),
    )
    await put(client, T2, 'two', 'AWSPENDING')
    for (const [from, to] of [
      [undefined, T2],
      [T2, T2],
      [T1, undefined],
    ] as const) {
      await expect(move(client, 'AWSCURRENT', from, to)).rejects.toMatchObject({
        name: 'InvalidParameterException',
      })
    }
    await expect(move(client, 'AWSCURRENT', T1, T3)).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
    })
    await move(client, 'AWSCURRENT', T1, T2)
    await move(client, 'AWSPENDING', T2)
    expect(await labels(client)).toEqual({ [T1]: ['AWSPREVIOUS'], [T2]: ['AWSCURRENT'] })
    const previous = new GetSecretValueCommand({ SecretId: ID, VersionStage: 'AWSPREVIOUS' })
    expect((await client.send(previous)).SecretString).toBe('one')
    const both = new GetSecretValueCommand({
      SecretId: ID,
      VersionStage: 'AWSPREVIOUS',
      VersionId: T2,
    })
    await expect(client.send(both)).rejects.toMatchObject({ name: 'InvalidRequestException' })
  })

  test("a replica refuses writes, and its primary can't be deleted", async () => {
    const [primary, replica] = [fresh(), fresh()]
    await primary.send(
      new CreateSecretCommand({ Name: ID, AddReplicaRegions: [{ Region: `eu-west-${region}` }] }),
    )
    const refused = { name: 'InvalidParameterException' }
    await expect(put(replica, T1, 'one', 'AWSCURRENT')).rejects.toMatchObject(refused)
    await expect(primary.send(new DeleteSecretCommand({ SecretId: ID }))).rejects.toMatchObject(
      refused,
    )
  })

  test("PutSecretValue rejects a value that exceeds AWS's limit", async () => {
    const client = fresh()
    await client.send(new CreateSecretCommand({ Name: ID }))
    await expect(put(client, T1, 'x'.repeat(65_537), 'AWSPENDING')).rejects.toMatchObject({
      name: 'ValidationException',
    })
  })
})

test('beyond 100 versions, a secret deletes those without a label that are a day old, or refuses', () => {
  const versions = new SecretVersions('refuse')
  const put = (index: number, createdAt: number) =>
    versions.put({ versionId: `v${index}`, value: { SecretString: '' }, createdAt }, ['NEW'])
  for (let index = 0; index < 100; index++) put(index, 0)
  expect(() => put(100, 86_399)).toThrow('at most 100 versions')
  put(100, 86_400)
  expect(versions.all.map(({ versionId }) => versionId).slice(0, 2)).toEqual(['v0', 'v2'])
})
