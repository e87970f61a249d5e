import { once } from 'node:events'
import { connect } from 'node:net'
import { setImmediate } from 'node:timers/promises'
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals'
import { type RunningFleet, simulate } from '../../harness/simulator.js'
import { CMU_PROMPT, TerminalSession, writeCmuConfig } from '../support/terminal-session.js'

const fleet = {
  version: 1,
  families: [
    {
      name: 'payments',
      users: [
        { type: 'CO', name: 'admin', password: 'TEST-officer-1' },
        { type: 'CU', name: 'app_crypto', password: 'TEST-old-1' },
      ],
      clusters: [
        { clusterId: 'cluster-aaaaaaaaaaa', region: 'us-east-1', hsmType: 'hsm1.medium', hsms: 1 },
        {
          clusterId: 'cluster-bbbbbbbbbbb',
          region: 'eu-west-1',
          hsmType: 'hsm1.medium',
          hsms: 1,
          clonedFrom: 'cluster-aaaaaaaaaaa',
        },
      ],
    },
  ],
  behaviour: { connectTimeoutMs: 2500 },
}

interface Hsm {
  readonly id: string
  readonly address: string
}
let sim: RunningFleet
let source: Hsm
let destination: Hsm
const sessions: TerminalSession[] = []

beforeAll(async () => {
  sim = await simulate(fleet)
  const [first, second] = (await sim.state()).hsms.map(({ eniIp, hsmId }) => ({
    id: hsmId,
    address: eniIp,
  }))
  if (!first || !second) throw new Error('no HSMs')
  source = first
  destination = second
})
afterEach(async () => {
  await Promise.all(sessions.splice(0).map((session) => session.kill()))
})
afterAll(() => sim.stop())

const MENU = /\(R\/I\/A\):$/

describe('connection faults', () => {
  test('unreachable closes open connections and makes CMU exit at startup', async () => {
    const open = await openAdminSession()
    await sim.fault('unreachable', '--hsm', destination.id)
    expect(await open.run('listUsers')).toContain('listUser failed: ssl read failed\n')
    const session = await startCmu()
    expect(await session.ended).toBe(1)
    expect(session.transcript.replaceAll('\r\n', '\n')).toContain(
      `Connetion to server ${destination.address}(${destination.address}) on port 2225 failed:Connection refused\nConnection to one of servers failed, exiting...\n`,
    )
    await sim.fault('unreachable', '--hsm', destination.id, '--off')
    await (await startCmu()).expect(CMU_PROMPT)
  })

  test('an HSM ends a connection that speaks another protocol, and keeps running', async () => {
    const socket = connect(2225, source.address).resume()
    socket.write('GET / HTTP/1.1\n')
    await once(socket, 'close')
    expect(await (await openAdminSession()).run('info server 0')).toContain('Logged in')
  })

  test('silent makes a new connection time out', async () => {
    await sim.fault('silent', '--hsm', destination.id)
    const session = await startCmu()
    expect(await session.ended).toBe(1)
    expect(session.transcript).toContain('request or response timed out\r\n')
    await sim.fault('silent', '--hsm', destination.id, '--off')
  })

  test('limited starts CMU in limited commands mode, and enable_e2e ends it after --off', async () => {
    await sim.fault('limited', '--hsm', destination.id)
    const session = await startCmu()
    await session.expect(CMU_PROMPT)
    expect(session.transcript).toContain('running in limited commands mode\r\n')
    expect(await session.login('CO', 'admin', 'TEST-officer-1')).toContain(
      'loginHSM failed: HSM Error: not available',
    )
    await sim.fault('limited', '--hsm', destination.id, '--off')
    expect(await session.run('enable_e2e')).toContain(
      `E2E enabled on server 1(${destination.address})\n`,
    )
    expect(await session.login('CO', 'admin', 'TEST-officer-1')).toContain(
      'loginHSM success on server 1',
    )
  })
})

describe('refusals', () => {
  test('refuse-login rejects a correct password, and counts it only with --counted', async () => {
    const session = await openAdminSession(source.address)
    await session.run('logoutHSM')
    await sim.fault('refuse-login', '--hsm', source.id, '--user', 'CU:app_crypto')
    expect(await session.login('CU', 'app_crypto', 'TEST-old-1')).toContain(
      'loginHSM failed: HSM Error: RET_USER_LOGIN',
    )
    expect((await userAt(source))?.failures).toBe(0)
    await sim.fault('refuse-login', '--off')
    await sim.fault('refuse-login', '--hsm', source.id, '--user', 'CU:app_crypto', '--counted')
    await session.login('CU', 'app_crypto', 'TEST-old-1')
    expect((await userAt(source))?.failures).toBe(1)
    await sim.fault('refuse-login', '--off')
    expect(await session.login('CU', 'app_crypto', 'TEST-old-1')).toContain('loginHSM success')
    expect((await sim.state({ counters: true })).hsms[0]?.logins?.['CU:app_crypto']).toEqual({
      ok: 1,
      failed: 1,
    })
  })

  test('refuse with --nth fails only that call', async () => {
    await sim.fault('refuse', '--hsm', source.id, '--operation', 'change', '--nth', '2')
    const session = await openAdminSession(source.address)
    expect(await session.change('CU', 'app_crypto', 'TEST-new-1')).toContain('changePswd success')
    expect(await session.change('CU', 'app_crypto', 'TEST-new-2', MENU)).toContain(
      'changePswd failed: HSM Error: operation failed\n',
    )
    expect(await session.run('R')).toContain('changePswd success')
    expect(await hasPassword(source, 'TEST-new-2')).toBe(true)
    await sim.fault('refuse', '--off')
    await resetPassword(source)
  })

  test('logged-in adds a session, so a password change is denied', async () => {
    await sim.fault('logged-in', '--user', 'CU:app_crypto')
    expect((await userAt(source))?.sessions).toBe(1)
    expect((await userAt(destination))?.sessions).toBe(1)
    const session = await openAdminSession(source.address)
    expect(await session.change('CU', 'app_crypto', 'TEST-new-1', MENU)).toContain(
      'logged in User is denied',
    )
    await session.run('A')
    await sim.fault('logged-in', '--user', 'CU:app_crypto', '--off')
    expect(await session.change('CU', 'app_crypto', 'TEST-old-1')).toContain('changePswd success')
  })

  test('quorum sets the M value, so a change without approvals is denied', async () => {
    await sim.fault('quorum')
    const session = await openAdminSession(source.address)
    expect(await session.run('getMValue 3')).toContain(
      'MValue of service 3[USER_MGMT] on server 0 : [2]\n',
    )
    expect(await session.change('CU', 'app_crypto', 'TEST-new-1', MENU)).toContain(
      'changePswd failed: RET_MXN_AUTH_FAILED\n',
    )
    await session.run('A')
    await sim.fault('quorum', '--count', '4')
    expect(await session.run('getMValue 3')).toContain('on server 0 : [4]\n')
    await sim.fault('quorum', '--off')
    expect(await session.run('getMValue 3')).toContain('on server 0 : [0]\n')
  })

  test('full makes createUser fail', async () => {
    await sim.fault('full')
    const session = await openAdminSession(source.address)
    await session.run('createUser CU joe TEST-joe-1', /\(y\/n\)\?$/)
    expect(await session.run('y', MENU)).toContain(
      'createUser failed: HSM Error: no room for another user\n',
    )
    await sim.fault('full', '--off')
  })
})

describe('faults of users and syncUser', () => {
  async function sync(): Promise<string> {
    const session = await openAdminSession()
    await session.run('server 0', /server0>$/)
    return session.syncUser((await userAt(source))?.id ?? 0, 1)
  }

  test('sync-refuse makes syncUser fail for an existing user', async () => {
    await sim.fault('sync-refuse', '--hsm', destination.id)
    expect(await sync()).toContain('insertObject failed: HSM Error: This user is already created\n')
    await sim.fault('sync-refuse', '--off')
    expect(await sync()).toContain('syncUser success\n')
  })

  test('wrong-masking-key makes syncUser fail', async () => {
    await sim.fault('wrong-masking-key', '--hsm', destination.id)
    expect(await sync()).toContain(
      'insertObject failed: HSM Error: masked object cannot be opened\n',
    )
    await sim.fault('wrong-masking-key', '--off')
    expect(await sync()).toContain('syncUser success\n')
  })

  test('missing-user removes a user until syncUser or --off restores it', async () => {
    await sim.fault('missing-user', '--hsm', destination.id, '--user', 'CU:app_crypto')
    expect(await userAt(destination)).toBeUndefined()
    expect(await hasPassword(destination, 'TEST-old-1')).toBeNull()
    expect(await sync()).toContain('syncUser success\n')
    expect(await hasPassword(destination, 'TEST-old-1')).toBe(true)
    const before = await sim.state()
    await sim.fault('missing-user', '--hsm', destination.id, '--user', 'CU:app_crypto')
    await sim.fault('missing-user', '--hsm', destination.id, '--user', 'CU:app_crypto', '--off')
    expect(await sim.state()).toEqual(before)
  })

  test('failures and set-password change a user until --off', async () => {
    const user = ['--hsm', destination.id, '--user', 'CU:app_crypto']
    await sim.fault('failures', ...user, '--count', '5')
    expect(await userAt(destination)).toMatchObject({ failures: 5, locked: true })
    await sim.fault('failures', ...user, '--off')
    expect(await userAt(destination)).toMatchObject({ failures: 0, locked: false })
    await sim.fault('set-password', ...user, '--password', 'command:echo TEST-by-hand-1')
    expect(await hasPassword(destination, 'TEST-by-hand-1')).toBe(true)
    await sim.fault('set-password', ...user, '--off')
    expect(await hasPassword(destination, 'TEST-old-1')).toBe(true)
  })
})

describe('connection faults during a change', () => {
  test.each([
    [[], 'TEST-old-1'],
    [['--executes'], 'TEST-new-1'],
  ])('drop %j during a change leaves the password %s', async (options, password) => {
    await sim.fault('drop', '--hsm', source.id, '--operation', 'change', ...options)
    const session = await openAdminSession(source.address)
    expect(await session.change('CU', 'app_crypto', 'TEST-new-1', MENU)).toContain(
      'changePswd failed: ssl read failed\n',
    )
    expect(await hasPassword(source, password)).toBe(true)
    await sim.fault('drop', '--off')
    await resetPassword(source)
  })

  test('die-after changes the password but never responds', async () => {
    await sim.fault('die-after', '--hsm', source.id)
    const session = await openAdminSession(source.address)
    await session.change('CU', 'app_crypto', 'TEST-new-1', /on 1 nodes\n$/)
    await until(() => hasPassword(source, 'TEST-new-1'))
    expect(session.transcript).toMatch(/on 1 nodes\r\n$/)
    await sim.fault('die-after', '--off')
    await session.kill()
    await resetPassword(source)
  })

  test('late changes the password after the client disconnects', async () => {
    await sim.fault('late', '--hsm', source.id)
    const session = await openAdminSession(source.address)
    await session.change('CU', 'app_crypto', 'TEST-new-1', /on 1 nodes\n$/)
    expect(await hasPassword(source, 'TEST-old-1')).toBe(true)
    await session.kill()
    await until(() => hasPassword(source, 'TEST-new-1'))
    expect((await userAt(source, 'admin'))?.sessions).toBe(0)
    await sim.fault('late', '--off')
    await resetPassword(source)
  })
})

describe('replaced and added HSMs', () => {
  test('replaced gives the same address another HSM ID', async () => {
    const { hsms } = await sim.fault('replaced', '--hsm', destination.id)
    expect(hsms).toHaveLength(1)
    expect(hsms[0]).toMatch(/^hsm-[2-7a-z]{11}$/)
    expect(hsms[0]).not.toBe(destination.id)
    const session = await openAdminSession()
    expect(await session.run('info server 1')).toContain(`\t${hsms[0]}\t`)
    expect((await sim.state()).hsms.map(({ hsmId }) => hsmId)).toEqual([source.id, hsms[0]])
    await sim.fault('replaced', '--hsm', destination.id, '--off')
    expect((await sim.state()).hsms.map(({ hsmId }) => hsmId)).toEqual([source.id, destination.id])
  })

  test('replaced with --users original restores the users of the fleet file', async () => {
    await sim.fault(
      'set-password',
      '--hsm',
      destination.id,
      '--user',
      'CU:app_crypto',
      '--password',
      'command:echo TEST-new-1',
    )
    expect(await hasPassword(destination, 'TEST-new-1')).toBe(true)
    await sim.fault('replaced', '--hsm', destination.id, '--users', 'original')
    await sim.fault('replaced', '--hsm', destination.id, '--off')
    expect(await hasPassword(destination, 'TEST-old-1')).toBe(true)
  })

  test('added starts an HSM at a new address, with the users of its cluster', async () => {
    const { hsms } = await sim.fault('added', '--cluster', 'cluster-bbbbbbbbbbb')
    const added = (await sim.state()).hsms.find(({ hsmId }) => hsmId === hsms[0])
    const session = await openAdminSession(added?.eniIp ?? '')
    expect(await session.run('info server 0')).toContain(`\t${hsms[0]}\t`)
    expect(added?.users.map(({ name }) => name)).toEqual(['admin', 'app_user', 'app_crypto'])
    await sim.fault('added', '--cluster', 'cluster-bbbbbbbbbbb', '--off')
    expect((await sim.state()).hsms).toHaveLength(2)
  })
})

describe('the scope of a fault', () => {
  const [A, B] = ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb']

  test.each<[string, () => readonly string[], () => readonly string[]]>([
    ['all HSMs of a Region', () => ['--region', 'eu-west-1'], () => [destination.id]],
    ['all HSMs of a cluster', () => ['--cluster', A], () => [source.id]],
    [
      'every HSM that any flag names',
      () => ['--region', 'us-east-1', '--hsm', destination.id],
      () => [source.id, destination.id],
    ],
    [
      'an HSM once, however often it is named',
      () => ['--region', 'eu-west-1', '--cluster', B],
      () => [destination.id],
    ],
    ['every HSM if no flag names one', () => [], () => [source.id, destination.id]],
  ])('a fault affects %s', async (_, flags, affected) => {
    expect((await sim.fault('full', ...flags())).hsms).toEqual(affected())
    expect((await sim.fault('full', ...flags(), '--off')).hsms).toEqual(affected())
  })

  test('a cluster fault affects every cluster that --region or --cluster names', async () => {
    const { hsms } = await sim.fault('added', '--region', 'eu-west-1', '--cluster', A)
    expect(hsms).toHaveLength(2)
    await sim.fault('added', '--off')
    expect((await sim.state()).hsms).toHaveLength(2)
  })
})

/** Starts CMU and logs in as admin, by default on both HSMs. */
async function openAdminSession(...addresses: readonly string[]): Promise<TerminalSession> {
  const session = await TerminalSession.openCmu(
    sim,
    addresses.length > 0 ? addresses : [source.address, destination.address],
  )
  sessions.push(session)
  await session.login('CO', 'admin', 'TEST-officer-1')
  return session
}

async function hasPassword(hsm: Hsm, password: string): Promise<boolean | null | undefined> {
  return (await sim.check('CU:app_crypto', password)).hsms.find(({ hsmId }) => hsmId === hsm.id)
    ?.match
}

async function userAt(hsm: Hsm, name = 'app_crypto') {
  return (await sim.state()).hsms
    .find(({ hsmId }) => hsmId === hsm.id)
    ?.users.find((user) => user.name === name)
}

async function startCmu(): Promise<TerminalSession> {
  const session = new TerminalSession(sim.ready.managementUtility, [
    await writeCmuConfig(sim.dir, [source.address, destination.address]),
  ])
  sessions.push(session)
  return session
}

function resetPassword(...hsms: readonly Hsm[]): Promise<unknown> {
  return Promise.all(
    hsms.map(({ id }) =>
      sim.fault(
        'set-password',
        '--hsm',
        id,
        '--user',
        'CU:app_crypto',
        '--password',
        'command:echo TEST-old-1',
      ),
    ),
  )
}

/** Polls until the result is true, or the test times out. */
async function until(condition: () => Promise<boolean | null | undefined>): Promise<void> {
  while (!(await condition())) await setImmediate()
}
