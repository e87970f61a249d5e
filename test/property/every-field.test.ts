import { expect, test } from '@jest/globals'
import { formatDocument } from '../../src/store/document.js'
import { mutationsOf } from '../helpers/mutations.js'
import { useOptimizer } from '../helpers/optimizer.js'
import { MUTATION_SHARE, shared } from '../helpers/share.js'
import { World } from '../world/world.js'
import { writeDocument } from './hostile-story.js'
import { Limits } from './limits.js'
import { judgeEndWhileLost } from './lost-regions.js'

useOptimizer()

const APP = 'CU:app'

test.each([
  ['a paused rotation', 'pending', ['start --due', 'rollback']],
  ['the current version', 'current', ['start --dry-run', 'rollback']],
  ['the state with its ending', 'state', ['start --due', 'rollback']],
])('no change of any field of %s crashes a command, reaches outside the family or gets into advice', async (_, label, commands) => {
  const original = new World()
  await original.A.run('start --skip hsm-a2')
  original.hsm('b1').logins.set('application', 'app')
  if (label === 'pending') await original.A.run('start --skip hsm-a2')
  const json = JSON.parse(formatDocument(original.store.document))

  const violations: string[] = []
  let runs = 0
  for (const { name, document } of shared(
    [...mutationsOf(json.users[APP][label])],
    MUTATION_SHARE,
  )) {
    for (const command of commands) {
      const world = new World()
      for (const hsm of world.hsms) hsm.setByHand(original.hsm(hsm.id).account().password)
      if (
        !writeDocument(world, {
          ...json,
          users: { [APP]: { ...json.users[APP], [label]: document } },
        })
      )
        break
      world.rotationId = original.rotationId
      const limits = new Limits(world)
      try {
        await limits.adviceOfStatus(world.B)
        limits.adviceOf(await world.B.run(command), original.time.ms)
      } catch (error) {
        limits.report(`${error}`)
      }
      violations.push(...limits.violations.map((violation) => `${name}, ${command}: ${violation}`))
      runs += 1
    }
  }
  expect(violations).toEqual([])
  expect(runs).toBeGreaterThan(2000 / MUTATION_SHARE.of)
})

test('whatever a field of a note is changed to, a check shows what is skipped, and a failback ends it', async () => {
  const original = new World({ clusters: [1, 1] })
  await original.A.run('failover --lost eu-west-1')
  const json = JSON.parse(formatDocument(original.store.document))
  const { state } = json.users[APP]

  for (const { name, document: note } of mutationsOf(state.note)) {
    const world = new World({ clusters: [1, 1] })
    writeDocument(world, {
      ...json,
      users: { [APP]: { ...json.users[APP], state: { ...state, note } } },
    })
    const limits = new Limits(world)
    for (const command of ['check', 'failback']) {
      const process = await world.B.run(command)
      const wrong = limits.adviceOf(process, original.time.ms) ?? judgeEndWhileLost(process)
      if (wrong !== null) limits.report(JSON.stringify(wrong))
    }
    expect([name, limits.violations, world.lost]).toEqual([name, [], []])
  }
})
