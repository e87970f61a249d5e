import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { readSavedPlan } from '../../../src/family/inputs/saved-plan.js'
import { tempFolders } from '../../helpers/temp-folder.js'
import { World } from '../../world/world.js'

const newFolder = tempFolders()

test('a saved plan names its cold cluster as cold, not as skipped', async () => {
  const { events } = await new World({ cold: 'empty' }).A.run('start --dry-run')
  const path = join(await newFolder(), 'plan.json')
  await writeFile(path, JSON.stringify(events.find(({ event }) => event.type === 'plan')?.event))
  const { settings, skip } = await readSavedPlan(path)
  expect(settings).toMatchObject({ destinations: [], cold: [{ clusterId: 'cluster-b' }] })
  expect(skip).toEqual([])
})
