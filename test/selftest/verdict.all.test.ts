// Compares the selftest's verdict with what the real commands do on the same simulator. No scene of
// a "safe" row may show harm, and one of each "not safe" row must. A row may be "not proven" only
// in a variant that harms some command. With EVERY_SCENE=1, each variant plays all scenes, and not
// only those of its topics.
import { afterAll, expect, jest, test } from '@jest/globals'
import { ClusterConnection } from '../../src/simulator/cloudhsm-cli/runtime/cluster-connection.js'
import { SWITCHES, type Switches } from '../../src/simulator/core/switches.js'
import { runUtilitiesInProcess } from '../harness/in-process-utilities.js'
import { Random } from '../scenarios/random.js'
import type { Platform } from './verdict/deployment.js'
import { playScene, playSelftest, type Scene } from './verdict/play.js'
import { EVERY_TOPIC, ORDINARY_USE } from './verdict/scenes.js'
import { HARMFUL, HARMLESS, NOT_MET } from './verdict/variants.js'

const VARIANTS = [...HARMLESS, ...HARMFUL]

const pickLoginHsm = jest.spyOn(ClusterConnection.prototype, 'pickLoginHsm')

// One variant takes minutes on a busy host.
jest.setTimeout(20 * 60_000)

afterAll(runUtilitiesInProcess())

test('every value of every switch has a variant, unless no command can meet it', () => {
  const forgotten = (Object.keys(SWITCHES) as (keyof Switches)[]).filter((name) => {
    const values = new Set(VARIANTS.map(({ switches }) => SWITCHES[name].parse(switches[name])))
    const type = SWITCHES[name].unwrap()
    return values.size < ('options' in type ? type.options.length : 2)
  })
  expect(forgotten).toEqual(Object.keys(NOT_MET))
})

for (const variant of VARIANTS) {
  const { name, utilities, switches, topics } = variant
  const scenes = [ORDINARY_USE, ...(process.env['EVERY_SCENE'] ? EVERY_TOPIC : topics)].flat()

  test.each([...utilities])(`the verdict is true for %s with ${name}`, async (utility) => {
    const platform = { utility, switches }
    beginLoginsAtRandom(name)
    const { verdicts, tests } = await playSelftest(platform)
    const mismatches = []
    let isHarmful = false
    for (const { group, safety } of verdicts) {
      const ownScenes = scenes.filter(
        (scene) => scene.group === group && (scene.utility ?? utility) === utility,
      )
      const harm = await findHarm(ownScenes, platform)
      isHarmful ||= harm !== null
      if (safety === (harm === null ? 'not safe' : 'safe'))
        mismatches.push(`${group} is "${safety}", but ${harm ?? 'no scene shows harm'}`)
    }
    if (mismatches.length > 0) {
      const notPassed = tests.filter(
        ({ outcome }) => outcome === 'failed' || outcome === 'inconclusive',
      )
      throw new Error(
        [...mismatches, ...notPassed.map((result) => JSON.stringify(result))].join('\n'),
      )
    }
    expect(verdicts).toHaveLength(utility === 'cmu' ? 5 : 7)
    expect(isHarmful).toBe(HARMFUL.includes(variant))
    if (!isHarmful) expect(verdicts.filter(({ safety }) => safety !== 'safe')).toEqual([])
  })
}

/** Plays scenes until one shows harm, and describes that, or returns null. */
async function findHarm(scenes: readonly Scene[], platform: Platform): Promise<string | null> {
  for (const scene of scenes) {
    beginLoginsAtRandom(scene.name)
    let harm = await playScene(scene, platform)
    if (harm === null && platform.switches.cliWrongPasswordCounts === 'one-hsm') {
      // Faults hit the second HSM. Some stay unnoticed only if every login begins on the first,
      // which happens too rarely to leave it to chance.
      pickLoginHsm.mockReturnValue(0)
      harm = await playScene(scene, platform)
    }
    if (harm !== null) return harm
  }
  return null
}

/** Lets a seed choose the HSM on which each login begins. */
function beginLoginsAtRandom(seed: string): void {
  const random = new Random(seed)
  pickLoginHsm.mockImplementation((hsmCount) => random.upTo(hsmCount) - 1)
}
