import { SecretsManager } from '@aws-sdk/client-secrets-manager'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { SecretVersions } from '../../../src/simulator/aws/secret-versions.js'
import { accessTo, fleetFixture, type RunningFleet, simulate } from '../../harness/simulator.js'

const ID = 'hsm/payments'
const [T1, T2, T3] = ['1', '2', '3'].map((digit) => digit.repeat(32)) as [string, string, string]

describe('the simulated Secrets Manager', () => {
  let sim: RunningFleet
  let region = 0
  /** Returns a client for an unused Region, so that a test doesn't see other tests' secrets. */
  function clientInNewRegion(): SecretsManager {
    region += 1
    return new SecretsManager(accessTo(sim, `eu-west-${region}`))
  }
  beforeAll(async () => {
    sim = await simulate(fleetFixture('two-hsms.yaml'))
  })
  afterAll(() => sim.stop())

  function put(client: SecretsManager, token: string, text: string, ...VersionStages: string[]) {
    return client.putSecretValue({
      SecretId: ID,
      ClientRequestToken: token,
      SecretString: text,
      VersionStages,
    })
  }
  async function readLabels(client: SecretsManager) {
    return (await client.describeSecret({ SecretId: ID })).VersionIdsToStages ?? {}
  }
  function moveLabel(client: SecretsManager, VersionStage: string, from?: string, to?: string) {
    return client.updateSecretVersionStage({
      SecretId: ID,
      VersionStage,
      ...(from !== undefined && { RemoveFromVersionId: from }),
      ...(to !== undefined && { MoveToVersionId: to }),
    })
  }

  test('a secret is found by name, ARN or partial ARN, but only in its Region', async () => {
    const client = clientInNewRegion()
    const { ARN } = await client.createSecret({ Name: ID, SecretString: 'one' })
    for (const SecretId of [ID, ARN, ARN?.slice(0, -7)]) {
      expect((await client.getSecretValue({ SecretId })).SecretString).toBe('one')
    }
    await expect(clientInNewRegion().describeSecret({ SecretId: ID })).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
    })
    await expect(client.createSecret({ Name: ID })).rejects.toMatchObject({
      name: 'ResourceExistsException',
    })
  })

  test("a secret's first version gets AWSCURRENT, whatever label is requested", async () => {
    const client = clientInNewRegion()
    await client.createSecret({ Name: ID })
    expect(await readLabels(client)).toEqual({})
    await expect(client.getSecretValue({ SecretId: ID })).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
    })
    await put(client, T1, 'one', 'AWSPENDING')
    expect(await readLabels(client)).toEqual({ [T1]: ['AWSPENDING', 'AWSCURRENT'] })
  })

  test('a put moves only the labels that it names, and AWSPREVIOUS follows AWSCURRENT', async () => {
    const client = clientInNewRegion()
    await client.createSecret({ Name: ID })
    await put(client, T1, 'one', 'AWSCURRENT', 'KEPT')
    await put(client, T2, 'two', 'OTHER')
    await client.putSecretValue({ SecretId: ID, ClientRequestToken: T3, SecretString: 'three' })
    expect(await readLabels(client)).toEqual({
      [T1]: ['KEPT', 'AWSPREVIOUS'],
      [T2]: ['OTHER'],
      [T3]: ['AWSCURRENT'],
    })
  })

  test('all versions of a secret together have at most 20 labels', async () => {
    const client = clientInNewRegion()
    await client.createSecret({ Name: ID, SecretString: 'one' })
    await put(client, T1, 'two', ...Array.from({ length: 19 }, (_, index) => `LABEL_${index}`))
    const overQuota = { name: 'LimitExceededException' }
    await expect(put(client, T2, 'three', 'ANOTHER')).rejects.toMatchObject(overQuota)
    await expect(moveLabel(client, 'ANOTHER', undefined, T1)).rejects.toMatchObject(overQuota)
    await put(client, T2, 'three', 'LABEL_0')
  })

  test('moving AWSCURRENT requires the version that has it, which then gets AWSPREVIOUS', async () => {
    const client = clientInNewRegion()
    await client.createSecret({ Name: ID, SecretString: 'one', ClientRequestToken: T1 })
    await put(client, T2, 'two', 'AWSPENDING')
    for (const [from, to] of [
      [undefined, T2],
      [T2, T2],
      [T1, undefined],
    ] as const) {
      await expect(moveLabel(client, 'AWSCURRENT', from, to)).rejects.toMatchObject({
        name: 'InvalidParameterException',
      })
    }
    await expect(moveLabel(client, 'AWSCURRENT', T1, T3)).rejects.toMatchObject({
      name: 'ResourceNotFoundException',
    })
    await moveLabel(client, 'AWSCURRENT', T1, T2)
    await moveLabel(client, 'AWSPENDING', T2)
    expect(await readLabels(client)).toEqual({ [T1]: ['AWSPREVIOUS'], [T2]: ['AWSCURRENT'] })
    const previous = { SecretId: ID, VersionStage: 'AWSPREVIOUS' }
    expect((await client.getSecretValue(previous)).SecretString).toBe('one')
    const both = {
      SecretId: ID,
      VersionStage: 'AWSPREVIOUS',
      VersionId: T2,
    }
    await expect(client.getSecretValue(both)).rejects.toMatchObject({
      name: 'InvalidRequestException',
    })
  })

  test("a replica refuses writes, and its primary can't be deleted", async () => {
    const [primary, replica] = [clientInNewRegion(), clientInNewRegion()]
    await primary.createSecret({ Name: ID, AddReplicaRegions: [{ Region: `eu-west-${region}` }] })
    const refused = { name: 'InvalidParameterException' }
    await expect(put(replica, T1, 'one', 'AWSCURRENT')).rejects.toMatchObject(refused)
    await expect(primary.deleteSecret({ SecretId: ID })).rejects.toMatchObject(refused)
  })

  test("PutSecretValue rejects a value that exceeds AWS's limit", async () => {
    const client = clientInNewRegion()
    await client.createSecret({ Name: ID })
    await expect(put(client, T1, 'x'.repeat(65_537), 'AWSPENDING')).rejects.toMatchObject({
      name: 'ValidationException',
    })
  })
})

test('beyond 100 versions, a secret deletes those without a label that are a day old, or refuses', () => {
  const versions = new SecretVersions('refuse')
  function put(index: number, createdAt: number) {
    return versions.put({ versionId: `v${index}`, value: { SecretString: '' }, createdAt }, ['NEW'])
  }
  for (let index = 0; index < 100; index++) put(index, 0)
  expect(() => put(100, 86_399)).toThrow('at most 100 versions')
  put(100, 86_400)
  expect(versions.all.map(({ versionId }) => versionId).slice(0, 2)).toEqual(['v0', 'v2'])
})
