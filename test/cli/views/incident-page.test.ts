import { expect, test } from '@jest/globals'
import { extractRecordJson } from '../../../src/cli/output-files.js'
import type { Block } from '../../../src/cli/render/blocks.js'
import { renderResults } from '../../../src/cli/views/command-result.js'
import { failbackView } from '../../../src/cli/views/failover.js'
import { renderIncidentPage } from '../../../src/cli/views/incident-page.js'
import { isoTime } from '../../../src/core/io/clock.js'
import { NO_GLOBAL_FLAGS } from '../../../src/core/steps/global-flags.js'
import { VERSION } from '../../../src/core/version.js'
import type { FailbackResult } from '../../../src/dr/failback/failback.js'
import { identifyCaller, recordRun, runsOf } from '../../../src/dr/record/record.js'
import { parseRecord, type RunRecord } from '../../../src/dr/record/record-schema.js'
import type { RecoveryResult } from '../../../src/dr/recovery.js'
import { expectScreen } from '../../assertions/screens.js'
import {
  COLD,
  failBackToSource,
  failOverFromSource,
  MINUTE,
  screenOfFailover,
  TWO_BY_TWO,
} from '../../dr/outage-steps.js'
import { skipping } from '../../harness/skip.js'
import { AP, C, US } from '../../world/layout.js'
import { rotatedWorld } from '../../world/world.js'

function screenOfFailback(result: FailbackResult): Block[] {
  return renderResults([result], failbackView())
}

test('an incident record has the time until a cold Region worked, and the backup that it started from', async () => {
  const world = await rotatedWorld({
    keys: COLD.keys,
    clusters: [...TWO_BY_TWO, { region: AP, hsms: 0 }],
  })
  const caller = await world.run((family) => identifyCaller(family, skipping(US)))
  let runs: RunRecord[] = []
  async function runAndRecord<T extends RecoveryResult>(
    command: RunRecord['command'],
    work: () => Promise<T>,
  ) {
    const startedAt = isoTime(world.time.now())
    const result = await work()
    const facts = { command, reason: 'DR-1 </script>', skipped: [], dryRun: false, host: 'bastion' }
    const timeline = [
      { at: startedAt, family: 'payments', type: 'phase-started', text: 'Set the password' },
      { at: startedAt, family: 'payments', type: 'warning', text: 'A call failed\n  | Not here' },
    ]
    const callers = [{ family: 'payments', result: caller }]
    const times = { startedAt, endedAt: isoTime(world.time.now()) }
    const record = recordRun(
      runs,
      { ...facts, ...times, timeline },
      callers,
      [result],
      NO_GLOBAL_FLAGS,
    )
    runs = runsOf(record)
    return { result, record }
  }

  const first = await runAndRecord('failover', () => failOverFromSource(world))
  expectScreen('failover.txt', screenOfFailover(first.result))
  await world.time.pass(10 * MINUTE)
  world.hsms.add(C)
  const second = await runAndRecord('failover', () => failOverFromSource(world))
  expectScreen('failover-warm-and-started.txt', screenOfFailover(second.result))
  const failback = await runAndRecord('failback', () => failBackToSource(world))
  expectScreen('failback.txt', screenOfFailback(failback.result))

  const { record } = failback
  expect(first.record.families[0]?.regions[0]?.secondsUntilWorking).toBeLessThan(10)
  expect(second.record.families[0]?.regions[1]?.secondsUntilWorking).toBeGreaterThan(600)
  const page = renderIncidentPage(record)
  expect(parseRecord(extractRecordJson(page) ?? {})).toEqual(record)
  expect(page).toContain('A call failed | Not here')
  // The failover's warning about keys stays on the first page until a failback has compared them.
  const warning = 'may be missing (noted by the failover)'
  const withoutKeys = record.families.map((family) => ({
    ...family,
    regions: family.regions.map((region) => ({ ...region, keys: null })),
  }))
  expect(renderIncidentPage(second.record)).toContain(warning)
  expect(renderIncidentPage({ ...record, families: withoutKeys })).toContain(warning)
  expect(page).not.toContain(warning)
  expect(
    renderIncidentPage(JSON.parse(JSON.stringify(record).replaceAll('Keys made', 'Reworded'))),
  ).not.toContain(warning)
  // The foot of each printed page names the drill, whose reason can't end the style sheet.
  expect(page).toContain('record of payments (DR-1 \\3c \\2f script\\3e )"; }')
  expectScreen(
    'drill.html',
    /<main>.*(?=<script)/s.exec(page)?.[0].replace(VERSION, 'VERSION') ?? '',
  )
})
