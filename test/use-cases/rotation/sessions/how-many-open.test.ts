import { expect, test } from '@jest/globals'
import type { HsmConsole } from '../../../../src/domain/hsm-console.js'
import { placeOf } from '../../../helpers/run-bench.js'
import { takeUp } from '../../../helpers/taken-up.js'

/** Long enough for others to run meanwhile. */
const aWhile = async (): Promise<void> => {
  for (let turn = 0; turn < 30; turn += 1) await new Promise((resolve) => setImmediate(resolve))
}

/** Counts conversations, those included that are being opened or closed, and notes whom each was opened on. */
const counted = () => {
  const seen = { now: 0, most: 0, on: [] as string[][] }
  const through = (console: HsmConsole): HsmConsole => ({
    ...console,
    open: async (servers, signal) => {
      seen.now += 1
      seen.most = Math.max(seen.most, seen.now)
      seen.on.push(servers.map(({ hsmId }) => hsmId))
      await aWhile()
      const session = await console.open(servers, signal)
      const close = session.close.bind(session)
      let isOpen = true
      session.close = async () => {
        await close()
        await aWhile()
        if (isOpen) seen.now -= 1
        isOpen = false
      }
      return session
    },
  })
  return { seen, through }
}

test.each(
  (['cmu', 'cloudhsm-cli'] as const).flatMap((utility) => [1, 3, 8].map((concurrency) => ({ utility, concurrency }))),
)('a rotation by $utility has no more than $concurrency conversations open, each on different HSMs', async (how) => {
  for (const hsms of [
    [1, 1],
    [3, 3],
  ] as const) {
    const { seen, through } = counted()
    const place = placeOf({ ...how, hsms, through })
    const { ended } = await takeUp(place, 'resume', { gives: ['new'], options: { acceptNoWayBack: true } })
    expect(ended).toBe('completed 0')
    expect(seen.most).toBeLessThanOrEqual(how.concurrency)
    expect(seen.now).toBe(0)
    expect(seen.on.filter((hsmIds) => new Set(hsmIds).size < hsmIds.length)).toEqual([])
  }
})
