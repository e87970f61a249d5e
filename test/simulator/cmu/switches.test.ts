import { setImmediate } from 'node:timers/promises'
import { afterEach, describe, expect, jest, test } from '@jest/globals'
import { type RunningFleet, simulate } from '../../harness/simulator.js'
import { CMU_PROMPT, TerminalSession, writeCmuConfig } from '../support/terminal-session.js'

function fleet(behaviour: object, overrides: object = {}): object {
  return {
    version: 1,
    families: [
      {
        name: 'payments',
        users: [
          { type: 'CO', name: 'admin', password: 'TEST-officer-1' },
          { type: 'CU', name: 'app_crypto', password: 'TEST-old-1' },
        ],
        clusters: [
          {
            clusterId: 'cluster-aaaaaaaaaaa',
            region: 'us-east-1',
            hsmType: 'hsm1.medium',
            hsms: 2,
          },
        ],
      },
    ],
    behaviour,
    ...overrides,
  }
}

let sim: RunningFleet | null = null
const sessions: TerminalSession[] = []
afterEach(async () => {
  jest.useRealTimers()
  await Promise.all(sessions.splice(0).map((session) => session.kill()))
  await sim?.stop()
  sim = null
})

async function start(
  behaviour: object,
  overrides: object = {},
): Promise<{ sim: RunningFleet; addresses: string[] }> {
  sim = await simulate(fleet(behaviour, overrides))
  return { sim, addresses: (await sim.state()).hsms.map(({ eniIp }) => eniIp) }
}

describe('switches of CMU', () => {
  test('with ownerCertificateChecked, a missing certificate leads to limited commands mode', async () => {
    const { addresses, sim } = await start({ ownerCertificateChecked: true })
    const config = await writeCmuConfig(sim.dir, addresses, (entry, index) =>
      index === 0
        ? entry
        : { ...entry, e2e_encryption: { enable: 'yes', owner_cert_path: sim.ready.control } },
    )
    const session = new TerminalSession(sim.ready.managementUtility, [config])
    sessions.push(session)
    await session.expect(CMU_PROMPT)
    expect(session.transcript).toContain(
      `Server 0(${addresses[0]}) is in unencrypted mode now...\r\n`,
    )
    expect(session.transcript).toContain(`E2E enabled on server 1(${addresses[1]})\r\n`)
    const login = await session.login('CO', 'admin', 'TEST-officer-1')
    expect(login).toContain('loginHSM failed: HSM Error: not available in limited commands mode\n')
    expect(login).toContain(`loginHSM success on server 1(${addresses[1]})\n`)
  })
})

describe('latency', () => {
  test("an HSM runs one operation at a time, each after the fleet's latency", async () => {
    const { addresses, sim } = await start({}, { latencyMs: { default: 0, list: 1_000 } })
    const first = await TerminalSession.openCmu(sim, addresses.slice(0, 1))
    const second = await TerminalSession.openCmu(sim, addresses.slice(0, 1))
    sessions.push(first, second)
    jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] })
    const answers = Promise.all([first.run('listUsers'), second.run('listUsers')])
    for (const finished of [0, 1]) {
      while (jest.getTimerCount() === 0) await setImmediate()
      const [hsm] = (await sim.state({ counters: true })).hsms
      expect(hsm?.operations?.list ?? 0).toBe(finished)
      jest.advanceTimersByTime(1_000)
    }
    await answers
  })

  test("a slow HSM doesn't delay another one", async () => {
    const { addresses, sim } = await start({})
    const [busy, free] = await Promise.all(
      addresses.map((address) => TerminalSession.openCmu(sim, [address])),
    )
    if (!busy || !free) throw new Error('no sessions')
    sessions.push(busy, free)
    await sim.fault('slow', '--hsm', (await sim.state()).hsms[0]?.hsmId ?? '', '--ms', '3600000')
    await busy.run('listUsers', /listUsers\n$/)
    expect(await free.run('listUsers')).toContain('Number of users found:3\n')
    expect(busy.transcript).not.toContain('Number of users')
  })
})
