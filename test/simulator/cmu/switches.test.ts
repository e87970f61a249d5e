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

async function startCmu(behaviour: object): Promise<TerminalSession> {
  const { addresses, sim } = await start(behaviour)
  const session = await TerminalSession.openCmu(sim, addresses)
  sessions.push(session)
  return session
}

describe('switches of CMU', () => {
  test.each([
    ['compact', 'aws-cloudhsm>', 'server0>'],
    ['spaced', 'aws-cloudhsm> ', 'server 0> '],
    ['wide', 'aws-cloudhsm >', 'server 0 >'],
  ])('promptStyle %s sets the prompts of both modes', async (promptStyle, global, server) => {
    const session = await startCmu({ promptStyle })
    expect(session.transcript.split('\n').at(-1)).toBe(global)
    expect((await session.run('server 0')).split('\n').at(-1)).toBe(server)
  })

  test("switches change CMU's banner, mode text and success lines", async () => {
    const session = await startCmu({
      ignoringE2eLine: true,
      e2eLines: false,
      modeText: 'E2E',
      successLines: false,
    })
    expect(session.transcript).toMatch(
      /^Ignoring E2E enable flag in the configuration file\r\nConnecting to the server/,
    )
    expect(session.transcript).not.toContain('E2E enabled')
    await session.login('CO', 'admin', 'TEST-officer-1')
    expect(await session.change('CU', 'app_crypto', 'TEST-new-1')).toBe(
      'y\nChanging password for app_crypto(CU) on 2 nodes\naws-cloudhsm>',
    )
    expect(await session.run('server 1')).toBe("server 1\n\nServer is in 'E2E' mode...\nserver1>")
  })

  test('switches change the wording of the caution, createUser and syncUser', async () => {
    const session = await startCmu({
      cautionWording: 'cav',
      cautionBlankLine: true,
      createUserWording: 'sentence',
      syncUserWording: 'sibling',
    })
    await session.login('CO', 'admin', 'TEST-officer-1')
    expect(await session.run('createUser CU joe TEST-joe-1', /\(y\/n\)\?$/)).toMatch(
      /^createUser CU joe TEST-joe-1\n\n\*+CAUTION\*+\n.*\ncluster\. Cav server does NOT synchronize these changes with the \n/,
    )
    expect(await session.run('y')).toMatch(/\ncreating user on server 0\([\d.]+\) success\n/)
    await session.run('server 0')
    expect(await session.run('syncUser 3 1')).toContain(
      'InsertMaskedObject: 0x0 !\nUser sync Success\n',
    )
  })

  test('with syncRefusalLine off, syncUser fails without a reason', async () => {
    const session = await startCmu({ syncUserExisting: 'refuse', syncRefusalLine: false })
    await session.login('CO', 'admin', 'TEST-officer-1')
    await session.run('server 0')
    expect(await session.run('syncUser 3 1')).toBe(
      'syncUser 3 1\nExtractMaskedObject: 0x0 !\nInsertMaskedObject: 0xd3 !\nsyncUser failed\nserver0>',
    )
  })

  test('with unreachableEndsUtility off, CMU starts despite an unreachable server', async () => {
    const { addresses, sim } = await start({ unreachableEndsUtility: false })
    await sim.fault('unreachable', '--hsm', (await sim.state()).hsms[0]?.hsmId ?? '')
    const session = await TerminalSession.openCmu(sim, addresses)
    sessions.push(session)
    expect(session.transcript).toContain('failed:Connection refused\r\n')
    expect(session.transcript).not.toContain('exiting...')
    const login = await session.login('CO', 'admin', 'TEST-officer-1')
    expect(login).toContain(
      `loginHSM failed on server 0(${addresses[0]})\nloginHSM success on server 1(${addresses[1]})\n`,
    )
  })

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
