import { afterAll, describe, expect, test } from '@jest/globals'
import { findUser, type HsmUser } from '../../src/common/hsm-user.js'
import { LoginGate } from '../../src/locks/failed-logins/login-gate.js'
import { runUtilitiesInProcess } from '../helpers/in-process-utilities.js'
import { memoryFailedLogins } from '../helpers/memory-failed-logins.js'
import { A, APP, DONE, failureOf, lastHsm, NEW, OLD, SEND, startFleet } from './fleet.js'

afterAll(runUtilitiesInProcess())

/** The variants that show the least. */
const behaviour = { errorTexts: 'nonsense', successLines: false }

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s with nonsense for every error', (utility) => {
  test('a wrong password is a refused login', async () => {
    const { a, open } = await startFleet(utility, { behaviour })
    expect(await (await open([a])).login(a, APP, NEW, SEND)).toMatchObject({
      kind: 'refused',
      reason: 'login-refused',
    })
  })

  test('a refused write has failed, and the next one is done', async () => {
    const { sim, a, b, openAsAdmin } = await startFleet(utility, { behaviour })
    const session = await openAsAdmin(a, b)
    await sim.fault('refuse', '--hsm', lastHsm(a), '--operation', 'change', '--nth', '1')
    expect(await session.setPassword(a, APP, NEW, SEND)).toMatchObject({ kind: 'failed' })
    expect(await session.setPassword(a, APP, NEW, SEND)).toEqual(DONE)
  })

  test.each([
    'login',
    'change',
    'list',
    'quorum',
  ] as const)('an HSM that is lost in a %s is found', async (operation) => {
    const cliLostInHsmInfo = operation === 'list' ? 'left-out' : 'listed'
    const { sim, a, open, openAsAdmin } = await startFleet(utility, {
      behaviour: { ...behaviour, cliLostInHsmInfo },
    })
    const session = await (operation === 'change' ? openAsAdmin(a) : open([a]))
    await sim.fault('drop', '--hsm', lastHsm(a), '--operation', operation)
    const commands = {
      login: () => session.login(a, APP, OLD, SEND),
      change: () => session.setPassword(a, APP, NEW, SEND),
      list: () => session.listUsers(),
      quorum: () => session.quorum(a),
    }
    expect(await failureOf(commands[operation]())).toMatchObject({ kind: 'disconnected' })
  })

  test('an unreachable cluster is named at the start of a session', async () => {
    const { sim, a, open } = await startFleet(utility, { behaviour })
    await sim.fault('unreachable', '--cluster', A)
    expect(await failureOf(open([a]))).toMatchObject({ kind: 'unreachable' })
  })
})

test("a wrong password that one busy HSM hides isn't repeated, and the gate counts it", async () => {
  const { sim, a, open } = await startFleet('cloudhsm-cli')
  const session = await open([a])
  const user = findUser((await session.listUsers()).get(a.id) ?? [], APP) as HsmUser
  const memory = memoryFailedLogins()
  const gate = new LoginGate(memory, { lockoutLimit: 5, now: () => new Date() })
  await sim.fault('busy', '--hsm', lastHsm(a), '--times', '1')
  expect(await gate.login(session, { target: a, user, password: NEW })).toMatchObject({
    reason: 'busy',
  })
  const counts = (await sim.state()).hsms.flatMap(({ users }) =>
    users.map(({ failures }) => failures),
  )
  expect(Math.max(...counts)).toBe(1)
  expect(await memory.read(user, a)).toMatchObject({ unanswered: 1 })
})
