import { expect, jest, test } from '@jest/globals'
import { plan } from '../../../src/family/actions/plan.js'
import { familyOf } from '../../world/command.js'
import { Process } from '../../world/process.js'
import { contextOf } from '../../world/services.js'
import { World } from '../../world/world.js'

test('a plan opens no session while the search may still find a shared address', async () => {
  const world = new World()
  const run = new Process(world, world.A, 'plan')
  const context = contextOf(run, familyOf(world))
  const { services } = context
  const open = jest.spyOn(await services.openClient(world.utility), 'open')
  let endSearch = (_: []) => {}
  const search = new Promise<[]>((resolve) => {
    endSearch = resolve
  })
  const found = await services.findClusters([])
  services.findClusters = async () => ({ ...found, finishSearch: () => search })

  run.run(plan(context, {}).then(({ summary }) => summary))
  await world.time.pass(3_000)
  expect(open).not.toHaveBeenCalled()
  endSearch([])
  await run.stopped()
  expect(open).toHaveBeenCalled()
})
