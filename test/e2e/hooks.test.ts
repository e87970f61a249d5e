import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, test } from '@jest/globals'
import { testFamily } from '../helpers/payments.js'
import { sharedFleet } from '../helpers/shared-fleet.js'
import { NEW_PASSWORD } from '../helpers/workplace.js'

const fleet = sharedFleet({
  both: testFamily('both', { source: 2, destination: 1 }),
  failing: testFamily('failing'),
})

const OLD = '--current-password=env:OLD'

test('hooks run before the first change and after the end in both directions, without secrets', async () => {
  const place = await fleet.at('both')
  const write = 'echo "$LOCKSTEP_HOOK $LOCKSTEP_ROTATION $LOCKSTEP_OUTCOME" >> "$HOME/ran"; env >> "$HOME/env"'
  const hooks = [`--before-change=${write}`, `--after-change=${write}`]
  const ran = async () => (await readFile(join(place.folder, 'ran'), 'utf8')).split('\n').slice(0, -1)

  const paused = await place.start([...hooks, '--pause-before=canary'])
  const { rotationId } = paused.json
  expect([paused.exitCode, await ran()]).toEqual([4, [`before-change ${rotationId} `]])
  // The journal remembers the commands.
  const back = await place.rollback()
  expect([back.exitCode, back.json.outcome, back.json.hookFailures]).toEqual([0, 'rolled-back', undefined])
  expect((await ran()).at(-1)).toBe(`after-change ${rotationId} rolled-back`)

  const completed = await place.start([...hooks])
  expect(completed.exitCode).toBe(0)
  expect((await ran()).at(-1)).toBe(`after-change ${completed.json.rotationId} completed`)
  const count = (await ran()).length
  expect((await place.resume()).exitCode).toBe(0)
  expect(await ran()).toHaveLength(count)
  const env = await readFile(join(place.folder, 'env'), 'utf8')
  expect(env).toContain('LOCKSTEP_USERS=CU:app_crypto')
  expect(env).not.toContain(NEW_PASSWORD)
  expect(env).not.toContain('AGE-SECRET-KEY')
})

test('a failed --after-change ends with 6 in both directions, also for rotate status', async () => {
  const place = await fleet.at('failing')
  const hookFailures = [{ hook: 'after-change' }]
  const flags = ['--after-change=exit 3', OLD]
  await place.start([...flags, '--pause-before=canary'])
  const back = await place.rollback()
  expect([back.exitCode, back.json]).toMatchObject([6, { outcome: 'rolled-back', hookFailures }])
  const completed = await place.start(flags)
  for (const { exitCode, json } of [completed, await place.status()]) {
    expect([exitCode, json]).toMatchObject([6, { outcome: 'completed', hookFailures }])
  }
})
