// What a change asks side by side, and how long it trusts an answer that it has got ahead of time.

import { describe, expect, jest, test } from '@jest/globals'
import { Skip } from '../../../src/core/model/skip.js'
import type { ClusterSettings } from '../../../src/family/settings/settings.js'
import { clusterTarget } from '../../../src/hsm/api/target.js'
import { rotateAdmins } from '../../../src/rotation/rotate-admins.js'
import type { Call } from '../../world/calls.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  ADMIN_SECRET,
  AP,
  B,
  EU,
  FIRST_PASSWORD,
  type Layout,
  STATE,
  US,
  USER,
} from '../../world/layout.js'
import { Process } from '../../world/process.js'
import { rotatedWorld, World } from '../../world/world.js'

const AWS_MS = 50
const HSM_MS = 100
const OUTDATED_SECRET = JSON.stringify({ username: USER, password: FIRST_PASSWORD.reveal() })

describe('waits in sequence', () => {
  test.each([
    ['a quick', 0],
    ['a slow', 60_000],
  ])('after %s before-change, a Region is down for three HSM commands and three AWS calls', async (_, hookMs) => {
    const world = timedWorld({}, ({ name }) => (name === 'before-change' ? hookMs : undefined))
    expect((await world.change('rotate')).outcome).toBe('done')
    const downtimes = [US, EU, AP].map((region) => downtimeOf(world, region))
    expect(downtimes.map(({ from, to }) => to - from)).toEqual([450, 450, 450])
  })

  test('the next Region stops seven waits after the previous one has started', async () => {
    const world = timedWorld()
    await world.change('rotate')
    expect(downtimeOf(world, EU).from - downtimeOf(world, US).to).toBe(7 * AWS_MS)
  })

  test("each secret is described and read at once, and all admins' secrets too", async () => {
    const world = timedWorld()
    await world.change('rotate')
    for (const secret of [STATE, world.secretOf()]) {
      const [description] = world.calls.matching({ name: 'DescribeSecret', secret })
      const [read] = world.calls.matching({ name: 'GetSecretValue', secret })
      expect(read?.sentAt).toBe(description?.sentAt)
    }
    const reads = world.calls.matching({ name: 'GetSecretValue', secret: ADMIN_SECRET })
    expect(reads).toHaveLength(3)
    expect(new Set(reads.map(({ sentAt }) => sentAt)).size).toBe(1)
  })

  test("the prompts for the admins' passwords take turns", async () => {
    const world = timedWorld()
    const [first, ...others] = world.settings.members
    const withPrompt = (member: ClusterSettings): ClusterSettings => ({
      ...member,
      adminPassword: { kind: 'prompt', value: '' },
    })
    world.settings = { ...world.settings, members: [withPrompt(first), ...others.map(withPrompt)] }
    const askedAt = new Set<number>()
    const prompt = jest.spyOn(Process.prototype, 'askSecret').mockImplementation(async () => {
      askedAt.add(world.time.now())
      await world.time.wait(1_000)
      return ADMIN_PASSWORD
    })
    const { outcome } = await world.change('rotate').finally(() => prompt.mockRestore())
    expect(outcome).toBe('done')
    expect(askedAt.size).toBe(3)
  })

  test('with CMU, no quorum is read while a Region is down', async () => {
    const world = timedWorld({ utility: 'cmu' })
    await world.change('rotate')
    expect(callsWhileDown(world, US).map(({ name }) => name)).toContain('replicate')
    expect(callsWhileDown(world, US).map(({ name }) => name)).not.toContain('quorum')
  })
})

describe("the plan's listing and quorum", () => {
  test("serve the admin's login, which still gets its MFA signature", async () => {
    const world = timedWorld({ mfa: true })
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(world.calls.matching({ name: 'listUsers', clusterId: A })).toHaveLength(1)
    expect(world.calls.matching({ name: 'quorum', clusterId: A })).toHaveLength(1)
    expect(world.calls.matching({ name: 'login', user: ADMIN, outcome: 'done' })).toHaveLength(3)
  })

  test('are read again if a person takes five seconds to confirm', async () => {
    const world = timedWorld()
    const confirm = () => world.time.wait(5_000).then(() => true)
    expect((await world.change('rotate', { confirm })).outcome).toBe('done')
    expect(world.calls.matching({ name: 'listUsers', clusterId: A })).toHaveLength(2)
    expect(world.calls.matching({ name: 'quorum', clusterId: A })).toHaveLength(2)
  })
})

test('a listing is forgotten when its session ends, so that many families need no more memory', async () => {
  const world = timedWorld({ clusters: [{ region: US, hsms: 1 }] })
  await world.run(async (family) => {
    const [cluster] = await family.listClusters(US)
    if (!cluster) throw new Error('the layout lacks its cluster')
    const target = clusterTarget(cluster, Skip.NOTHING)
    const client = await family.openClient([cluster])
    const first = await client.open([target], family.io.signal)
    await first.listUsers(target)
    await first.close()
    const second = await client.open([target], family.io.signal)
    const options = { beforeSend: async () => undefined }
    await second.login(target, { type: 'CO', name: ADMIN }, ADMIN_PASSWORD, options)
    await second.close()
  })
  expect(world.calls.matching({ name: 'listUsers' })).toHaveLength(2)
})

test("a listing's age counts from the question, since a slow answer may be outdated", async () => {
  const world = timedWorld({ clusters: [{ region: US, hsms: 1 }] }, ({ name }) =>
    name === 'listUsers' ? 5_000 : undefined,
  )
  await world.change('rotate')
  expect(world.calls.matching({ name: 'listUsers' })).toHaveLength(2)
})

describe('the listing that looks for new HSMs', () => {
  test.each([
    ['one user', {}],
    ['two users', { users: [USER, 'other'] }],
    ['CMU', { utility: 'cmu' }],
    ['three clusters in a Region', { clusters: Array(3).fill({ region: US, hsms: 1 }) }],
  ] as [
    string,
    Layout,
  ][])('begins after the last write and ends before the publishing, with %s', async (_, layout) => {
    // The last cluster is slow, so that the others list the clusters before its write has ended.
    const world = timedWorld(layout, ({ name, clusterId }) =>
      name === 'setPassword' && clusterId === world.settings.members[2]?.clusterId
        ? 900
        : undefined,
    )
    await world.change('rotate')
    const calls = callsWhileDown(world, US)
    const writes = calls.filter((call) => world.calls.hsmWrites.includes(call))
    const listing = calls.findLast(({ name }) => name === 'DescribeClusters')
    const put = calls.find(({ name, secret }) => name === 'PutSecretValue' && secret !== STATE)
    expect(listing?.sentAt).toBe(Math.max(...writes.map(({ endedAt = 0 }) => endedAt)))
    expect(put?.sentAt).toBeGreaterThanOrEqual(listing?.endedAt ?? Number.POSITIVE_INFINITY)
  })

  test("begins after the second admin's write too", async () => {
    const world = timedWorld({ secondAdmin: true, clusters: [{ region: US, hsms: 1 }] })
    const result = await world.run((family) => rotateAdmins(family, { confirm: world.confirm }))
    expect(result.outcome).toBe('done')
    const listing = world.calls.matching({ name: 'DescribeClusters' }).at(-1)
    expect(listing?.sentAt).toBeGreaterThan(world.calls.hsmWrites.at(-1)?.sentAt ?? Number.NaN)
  })

  test('is awaited, however slow it is', async () => {
    const world = timedWorld({}, ({ name }) => (name === 'DescribeClusters' ? 3_000 : undefined))
    await world.change('rotate')
    const calls = callsWhileDown(world, US)
    const listing = calls.find(({ name }) => name === 'DescribeClusters')
    const put = calls.find(({ name }) => name === 'PutSecretValue')
    expect(put?.sentAt).toBe(listing?.endedAt)
  })

  test('is repeated if the login has taken five seconds, and finds an HSM that has joined', async () => {
    let slowLogin: Call | undefined
    const world = timedWorld({ utility: 'cmu' }, (call) => (call === slowLogin ? 5_000 : undefined))
    world.calls.at({ name: 'replicate', region: US }, () =>
      world.calls.at({ name: 'login', user: USER }, (login) => {
        slowLogin = login
        world.time.after(1_000, () =>
          world.hsms.setPassword(USER, FIRST_PASSWORD, world.hsms.add(A).hsmId),
        )
      }),
    )
    expect((await world.change('rotate')).outcome).toBe('done')
    expect(world.hsms.in(US)).toHaveLength(3)
    expect(world.applicationsWork(US)).toBe(true)
  })

  test('is repeated if AWS has failed it', async () => {
    const world = timedWorld()
    world.calls.at({ name: 'setPassword', region: US }, () =>
      world.calls.at({ name: 'DescribeClusters', region: US }, 'drop-before'),
    )
    expect((await world.change('rotate')).outcome).toBe('done')
    const listings = callsWhileDown(world, US).filter(({ name }) => name === 'DescribeClusters')
    expect(listings.map(({ isAnswered }) => isAnswered)).toEqual([false, true])
  })
})

test("the applications' secret is written only once the state has recorded that", async () => {
  const world = timedWorld({}, ({ name, secret }) =>
    name === 'PutSecretValue' && secret === STATE ? 700 : undefined,
  )
  await world.change('rotate')
  const [ofState, ofSecret] = callsWhileDown(world, US).filter(
    ({ name }) => name === 'PutSecretValue',
  )
  expect(ofState).toMatchObject({ secret: STATE })
  expect(ofSecret).toMatchObject({ secret: world.secretOf(), sentAt: ofState?.endedAt })
})

test('with alternate, a failed read of the secret leaves running applications unmarked', async () => {
  const world = await rotatedWorld({ alternate: true, hooks: 'only-after' })
  const lastPublished = world.state(EU)?.lastPublished
  world.calls.at({ name: 'setPassword', region: EU }, () =>
    world.calls.at({ name: 'GetSecretValue', secret: world.secretOf(), region: EU }, 'deny'),
  )
  expect(await world.change('rotate')).toMatchObject({ outcome: 'paused', converged: [US] })
  expect(world.state(EU)).toMatchObject({ lastPublished, changing: { owesAfterChange: false } })
})

test('a secret that is overwritten during a repair is written again only after the state', async () => {
  const world = await rotatedWorld({ clusters: [{ region: US, hsms: 2 }] })
  const secret = world.secretOf()
  const [published] = world.published(US)
  world.hsms.setPassword(USER, FIRST_PASSWORD, world.hsms.add(A).hsmId)
  world.calls.at({ name: 'setPassword' }, () => world.cloud.write(US, secret, OUTDATED_SECRET))
  let wasOwed: boolean | undefined
  world.calls.at(
    { name: 'PutSecretValue', secret },
    () => {
      wasOwed = world.state(US)?.changing?.owesAfterChange
    },
    'always',
  )
  await world.change('repair')
  expect(world.published(US)).toEqual([published])
  expect(wasOwed).toBe(true)
})

test("a cold Region's state isn't needed for the writes of another Region in its stage", async () => {
  const clusters = [US, EU, AP].map((region) => ({ region, hsms: region === AP ? 0 : 1 }))
  const world = timedWorld({ clusters, settings: { stages: [[US], [EU, AP]] } }, ({ name }) =>
    name === 'before-change' ? 30_000 : undefined,
  )
  world.calls.onArrived = ({ name, region }) => {
    if (name === 'before-change' && region === AP)
      world.calls.at({ name: 'GetSecretValue', secret: STATE, region: AP }, 'deny', 'always')
  }
  expect(await world.change('rotate')).toMatchObject({ converged: [US, EU], undone: [] })
})

test('an HSM that AWS has replaced during an earlier stage is known before its Region stops', async () => {
  const world = timedWorld()
  world.calls.at({ name: 'before-change', region: US }, () => {
    const [replaced] = world.hsms.in(EU)
    world.hsms.add(B)
    world.hsms.remove(replaced?.hsmId ?? '')
  })
  expect((await world.change('rotate')).outcome).toBe('done')
  expect(callsWhileDown(world, EU).map(({ name }) => name)).not.toContain('open')
})

describe("the next stage's pings", () => {
  /** Returns the pings of the second Region's two sessions between the first stage and its stop. */
  function pingsBeforeStop(world: World): Call[] {
    const { from } = downtimeOf(world, EU)
    return world.calls.matching({ name: 'ping', region: EU }).filter(({ sentAt }) => sentAt < from)
  }

  test("are sent when after-change ends, and don't replace the ping before the write", async () => {
    const world = timedWorld()
    await world.change('rotate')
    const { to } = downtimeOf(world, US)
    expect(pingsBeforeStop(world).map(({ sentAt }) => sentAt)).toEqual([to, to])
    expect(callsWhileDown(world, EU)[0]).toMatchObject({ name: 'ping', actor: ADMIN })
  })

  test('are repeated after a second, so that a Region whose HSM has gone is never stopped', async () => {
    let slowWrite: Call | undefined
    const world = timedWorld({}, (call) => (call === slowWrite ? 1_100 : undefined))
    world.calls.at({ name: 'after-change', region: US }, () =>
      world.calls.at({ name: 'PutSecretValue', secret: STATE }, (write) => {
        slowWrite = write
        world.time.after(500, () => world.hsms.setReachable(EU, false))
      }),
    )
    expect(await world.change('rotate')).toMatchObject({ outcome: 'paused', converged: [US] })
    expect(world.hooks).not.toContain(`before-change ${EU}`)
  })
})

/** Returns a world whose hooks take no time, and whose HSMs take twice as long as AWS. */
function timedWorld(layout: Layout = {}, latencyOf?: (call: Call) => number | undefined): World {
  const world = new World({ hooks: true, ...layout })
  world.calls.latencyMs = (call) => {
    const usualMs = call.name.endsWith('-change') ? 0 : AWS_MS
    return latencyOf?.(call) ?? (call.hsmIds ? HSM_MS : usualMs)
  }
  return world
}

/** Returns when a Region's `before-change` has ended, and when its `after-change` has begun. */
function downtimeOf({ calls }: World, region: string): { from: number; to: number } {
  const [stop] = calls.matching({ name: 'before-change', region })
  const [start] = calls.matching({ name: 'after-change', region })
  if (stop?.endedAt === undefined || !start) throw new Error(`${region} wasn't restarted`)
  return { from: stop.endedAt, to: start.sentAt }
}

function callsWhileDown(world: World, region: string): Call[] {
  const { from, to } = downtimeOf(world, region)
  const calls = world.calls.matching({ region })
  return calls.filter(
    ({ name, sentAt }) => sentAt >= from && sentAt < to && name !== 'before-change',
  )
}
