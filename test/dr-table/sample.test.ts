import { expect, test } from '@jest/globals'
import { Drill, type Variant } from './drill.js'
import { HOME, THIRD } from './judge.js'
import { playRandom } from './random.js'
import { findPoints, play } from './row.js'
import { SCENES, type Scene, VARIANTS } from './scenes.js'

test.each([
  ['default', 'failover, mid-rotation', 'StopReplicationToReplica eu-west-1'],
  ['default', 'failback, cut off', 'us-east-1 hsm/app AWSCURRENT'],
  ['real-times', 'failback, rotated meanwhile', 'RemoveRegionsFromReplication'],
  ['overwritesPromoted', 'failback without the new primary', 'us-east-1 hsm/app AWSCURRENT'],
  ['default', 'failback after two failovers', 'eu-west-1 hsm/app AWSCURRENT'],
  ['default', 'failback without Regions that still answer', 'before-change'],
  ['replica-lag', 'failback, then home is lost again', 'ToRegions us-east-1 hsm/app eu-west-1'],
])('%s: %s: a kill after %s loses nothing', async (aws, story, change) => {
  const [scene, variant] = [SCENES[story] as Scene, VARIANTS[aws] as Variant]
  const points = await findPoints(scene, variant)
  const point = points.find(({ name, what }) => name.startsWith('after') && what.includes(change))

  const played = point && (await play(scene, variant, point.killer))

  expect(played?.violations).toEqual([])
})

test.each([
  [136, 'a replica that only a lower note knows comes back'],
  [612, 'a failback links the copies before it finishes a rotation'],
])('random drill %i: %s', async (seed) => {
  expect((await playRandom(seed)).violations).toEqual([])
})

test("a failover warns of a copy only if nothing shows that it's the family's", async () => {
  const drill = new Drill({}, false)
  await drill.begin()
  drill.cutOff(HOME, THIRD)
  await drill.failover(HOME, () => 0)

  const results = [await drill.failover(HOME), await drill.failover(HOME)]

  expect(results.map((result) => result?.plan.secrets[0]?.isUnproven)).toEqual([true, false])
})

test("one family's failback doesn't strand another that has the same admins", async () => {
  const drill = new Drill({}, true)
  await drill.begin()
  await drill.rotateAdmin()
  drill.lose(HOME)
  for (const user of ['batch', 'app']) {
    drill.useFamilyOf(user)
    await drill.failover(HOME)
  }
  drill.recover()
  await drill.failback()
  expect((await drill.rotateAdmin())?.summary.problems).toEqual([])

  drill.useFamilyOf('batch')

  const { summary } = (await drill.rotate()) ?? {}
  expect([summary?.outcome, summary?.skipped.length]).toEqual(['completed', 1])
  expect((await drill.failback())?.check?.state).toBe('ready')
})
