import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, describe, expect, jest, test } from '@jest/globals'
import { describeBackups, describeClusters } from '../../src/aws/cloudhsm.js'
import { ListingCache } from '../../src/aws/listing-cache.js'
import { checkFamily } from '../../src/check/check-family.js'
import { Secret } from '../../src/core/text/secret.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { readStatus } from '../../src/status/status-report.js'
import { runOnFleet } from '../harness/in-process-command.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { countAwsListings, fleetFixture, simulate } from '../harness/simulator.js'
import { slowTest } from '../harness/slow-test.js'
import { A, B, EU, type Layout, US, USER } from '../world/layout.js'
import { rotatedWorld, World } from '../world/world.js'

const TWO_REGIONS: Layout = { clusters: [US, EU].map((region) => ({ region, hsms: 2 })) }

afterAll(runUtilitiesInProcess())

slowTest(
  'status and check list as much for two families as for one, and changes share nothing',
  async () => {
    await using sim = await simulate(fleetFixture('two-regions.yaml'))
    const defaults = {
      source: `${US}/cluster-aaaaaaaaaaa`,
      destinations: [`${EU}/cluster-bbbbbbbbbbb`],
      'admin-password': 'command:echo TEST-officer-1',
    }
    const families = {
      one: { users: ['app_crypto'], state: 'secretsmanager:state/one', secret: 'hsm/one' },
      two: { users: ['app_batch'], state: 'secretsmanager:state/two', secret: 'hsm/two' },
    }
    await writeFile(join(sim.dir, 'lockstep.yaml'), JSON.stringify({ defaults, families }), {
      mode: 0o600,
    })
    async function run(line: string): Promise<void> {
      const { exitCode, stdout, stderr } = await runOnFleet({ cwd: sim.dir, env: sim.env }, line)
      if (exitCode !== 0) throw new Error(`${line}: ${stdout}${stderr}`)
    }

    const enable = jest.spyOn(ListingCache.prototype, 'enable')
    for (const name of Object.keys(families)) await run(`init ${name} --yes`)
    await run('rotate:start --all --yes')
    await run(`dr:failover --all --lost ${US} --dry-run`)
    expect(enable).not.toHaveBeenCalled()

    expect(await countAwsListings(() => run('status'))).toBe(2)
    const forOne = await countAwsListings(() => run('check one'))
    expect(await countAwsListings(() => run('check'))).toBe(forOne)
  },
)

describe.each([
  ['DescribeClusters', describeClusters, 1],
  ['DescribeBackups', describeBackups, 2],
] as const)('%s', (name, list, callsPerListing) => {
  test.each([
    [true, 4],
    [false, 8],
  ])('is shared only by one Region and identity, and only if the cache is enabled (%s)', async (isEnabled, listings) => {
    const world = new World(TWO_REGIONS)
    const scopes = [
      { region: US },
      { region: EU },
      { region: US, profile: 'other' },
      { region: US, roleArn: 'other' },
    ]
    await world.run(({ aws }) => {
      if (isEnabled) aws.listingCache.enable()
      return Promise.all([...scopes, ...scopes].map((scope) => list(aws, scope)))
    })
    expect(world.calls.matching({ name })).toHaveLength(listings * callsPerListing)
  })

  test('fails only for the family whose call has failed', async () => {
    const world = new World(TWO_REGIONS)
    world.calls.at({ name }, 'deny')
    const results = await world.run(async ({ aws }) => {
      aws.listingCache.enable()
      const both = await Promise.allSettled([US, US].map((region) => list(aws, { region })))
      await list(aws, { region: US })
      return both
    })
    expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled'])
    expect(world.calls.matching({ name, outcome: 'done' })).toHaveLength(callsPerListing)
  })
})

describe('after another family has listed the clusters', () => {
  test.each([
    ['replaced', 'cmu', 2],
    ['replaced', 'cloudhsm-cli', 2],
    ['added', 'cloudhsm-cli', 3],
  ] as const)('check finds an HSM that AWS has %s, with %s, and shares the new list', async (event, utility, hsms) => {
    const world = await rotatedWorld({ ...TWO_REGIONS, utility })
    const results = await afterListing(world, async (family) => {
      world.hsms.add(B)
      if (event === 'replaced') world.hsms.remove(firstHsm(world, B))
      return [await checkFamily(family), await checkFamily(family)]
    })
    for (const { regions } of results) expect(regions[1]).toMatchObject({ state: 'ready', hsms })
    expect(countListings(world)).toEqual({ [US]: 1, [EU]: 2 })
  })

  test('check reports an unreachable HSM that AWS still lists, and waits for it only once', async () => {
    const world = await rotatedWorld(TWO_REGIONS)
    world.hsms.setReachable(firstHsm(world, B), false)
    const { findings } = await afterListing(world, checkFamily)
    expect(findings.map(({ code }) => code)).toEqual(['HSM_UNREACHABLE'])
    expect(countListings(world)).toEqual({ [US]: 1, [EU]: 2 })
    expect(world.calls.matching({ name: 'open', region: EU })).toHaveLength(1)
  })

  test('check --retry tries a refused password only once, although it checks the Region twice', async () => {
    const world = await rotatedWorld(TWO_REGIONS)
    world.hsms.setPassword(USER, new Secret('another-password'), B)
    const joining = world.hsms.add(B, 'CREATE_IN_PROGRESS')
    const { findings } = await afterListing(world, (family) => {
      world.hsms.remove(joining.hsmId)
      return checkFamily(family, { retry: true })
    })
    expect(findings.map(({ code }) => code)).toEqual(['LOGIN_REFUSED'])
    expect(world.calls.matching({ name: 'login', region: EU })).toHaveLength(1)
  })

  test("status doesn't call an HSM new that has been deleted", async () => {
    const world = await rotatedWorld(TWO_REGIONS)
    const { hsmId } = world.hsms.add(A)
    const { regions } = await afterListing(world, (family) => {
      world.hsms.remove(hsmId)
      return readStatus(family)
    })
    expect(regions[0]?.clusters[0]?.joined).toEqual([])
    expect(countListings(world)).toEqual({ [US]: 2, [EU]: 1 })
  })

  test.each([
    'one',
    'all',
  ])('status shows the HSM that has followed the loss of %s', async (lost) => {
    const world = await rotatedWorld(TWO_REGIONS)
    world.hsms.remove(lost === 'all' ? B : firstHsm(world, B))
    const { regions } = await afterListing(world, (family) => {
      world.hsms.add(B)
      return readStatus(family)
    })
    expect(regions[1]?.clusters[0]?.hsms).toHaveLength(world.hsms.in(B).length)
  })

  test('neither a cold cluster nor a single HSM is a reason to list again', async () => {
    const world = await rotatedWorld({
      clusters: [
        { region: US, hsms: 1 },
        { region: EU, hsms: 0 },
      ],
    })
    await afterListing(world, (family) => Promise.all([readStatus(family), checkFamily(family)]))
    expect(countListings(world)).toEqual({ [US]: 1, [EU]: 1 })
  })
})

/** Runs `work` with a cache that has the clusters of both Regions. */
function afterListing<Result>(
  world: World,
  work: (family: FamilyContext) => Promise<Result>,
): Promise<Result> {
  return world.run(async (family) => {
    family.aws.listingCache.enable()
    for (const region of [US, EU]) await describeClusters(family.aws, { region })
    return work(family)
  })
}

function countListings({ calls }: World): Record<string, number> {
  return Object.fromEntries(
    [US, EU].map((region) => [region, calls.matching({ name: 'DescribeClusters', region }).length]),
  )
}

function firstHsm(world: World, clusterId: string): string {
  return world.hsms.in(clusterId)[0]?.hsmId ?? ''
}
