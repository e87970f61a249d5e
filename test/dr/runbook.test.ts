import { describe, expect, test } from '@jest/globals'
import { renderRunbookPage } from '../../src/cli/views/runbook-page.js'
import { NO_GLOBAL_FLAGS } from '../../src/core/steps/global-flags.js'
import { buildRunbook } from '../../src/dr/runbook.js'
import type { FamilyContext } from '../../src/family/context/family.js'
import { expectScreen } from '../assertions/screens.js'
import { AP, EU, US, USER } from '../world/layout.js'
import { World } from '../world/world.js'
import { COLD } from './outage-steps.js'

function runbookOf(family: FamilyContext): Promise<string> {
  return buildRunbook([family], { isAll: false, globalFlags: NO_GLOBAL_FLAGS })
}

describe('dr runbook', () => {
  test('the runbook restores in a Region that has only backups, and can be written in an outage', async () => {
    const world = new World(COLD)
    world.setLost(US)
    const markdown = await world.run(runbookOf)
    expectScreen('runbook.md', markdown)
    expectScreen(
      'runbook.html',
      /<main>.*?<hr>/s.exec(
        renderRunbookPage(['payments'], markdown, '2026-12-02T03:15:00Z'),
      )?.[0] ?? '',
    )
  })

  test('the first page says how to start a cold Region that is not the last one left', async () => {
    const clusters = [US, EU, AP].map((region) => ({ region, hsms: region === AP ? 0 : 1 }))
    const [firstPage] = (await new World({ clusters }).run(runbookOf)).split('\n---\n')
    expect(firstPage).toContain('If you need a cold Region')
  })

  test("the runbook of a family with CMU has that utility's commands", async () => {
    const runbook = await new World({ utility: 'cmu' }).run(runbookOf)
    expect(runbook).toContain(`changePswd CU ${USER} -hpswd`)
    expect(runbook).not.toMatch(/cloudhsm-cli|--keys/)
  })
})
