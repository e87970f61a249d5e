import { spawn } from 'node:child_process'
import { readFile, writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { type RunningFleet, simulate } from '../../harness/simulator.js'
import { TerminalSession, writeCmuConfig } from '../support/terminal-session.js'

const users = [
  { type: 'CO', name: 'admin', password: 'TEST-officer-1' },
  { type: 'CO', name: 'second_officer', password: 'TEST-officer-2' },
  { type: 'CU', name: 'app_crypto', password: 'TEST-old-1' },
  { type: 'CU', name: 'app_batch', password: 'TEST-old-2' },
]
// Each test gets its own pair of HSMs, so that it doesn't see the changes of other tests.
const PAIRS = 20
const fleet = {
  version: 1,
  families: [
    {
      name: 'payments',
      users,
      clusters: [
        {
          clusterId: 'cluster-aaaaaaaaaaa',
          region: 'us-east-1',
          hsmType: 'hsm1.medium',
          hsms: PAIRS,
        },
        {
          clusterId: 'cluster-bbbbbbbbbbb',
          region: 'eu-west-1',
          hsmType: 'hsm1.medium',
          hsms: PAIRS,
          clonedFrom: 'cluster-aaaaaaaaaaa',
        },
      ],
    },
  ],
}

let sim: RunningFleet
let addresses: string[]
let usedPairs = 0

beforeAll(async () => {
  sim = await simulate(fleet)
  addresses = (await sim.state()).hsms.map(({ eniIp }) => eniIp)
})
afterAll(() => sim.stop())

function nextHsmPair(): [string, string] {
  const [source, destination] = [addresses[usedPairs], addresses[PAIRS + usedPairs]]
  usedPairs += 1
  if (!source || !destination) throw new Error('more tests than pairs of HSMs')
  return [source, destination]
}

async function usersAt(address: string) {
  return (await sim.state()).hsms.find(({ eniIp }) => eniIp === address)?.users ?? []
}

async function hasPassword(
  address: string,
  user: string,
  password: string,
): Promise<boolean | null | undefined> {
  const [check, state] = await Promise.all([sim.check(user, password), sim.state()])
  const { hsmId } = state.hsms.find(({ eniIp }) => eniIp === address) ?? {}
  return check.hsms.find((entry) => entry.hsmId === hsmId)?.match
}

describe('CMU on a terminal', () => {
  test('CMU echoes input, but not a hidden password that arrives in pieces', async () => {
    const session = await TerminalSession.openCmu(sim, nextHsmPair())
    session.write('loginHSM CO ad')
    await session.expect(/loginHSM CO ad$/)
    await session.run('min -hpswd', /Enter password: $/)
    session.write('TEST-off')
    const text = await session.run('icer-1')
    expect(text).toMatch(
      /^\nloginHSM success on server 0\(127[\d.]+\)\nloginHSM success on server 1\(127[\d.]+\)\n/,
    )
    expect(session.transcript).not.toContain('TEST-off')
    expect(session.transcript).toContain('Enter password: \r\n')
    expect(await session.quit()).toBe(0)
  })

  test('CMU uses input that was typed ahead as answers', async () => {
    const session = await TerminalSession.openCmu(sim, nextHsmPair())
    await session.login('CO', 'admin', 'TEST-officer-1')
    const text = await session.run(
      'changePswd CU app_crypto TEST-new-1\rlistUsers\ry',
      /changePswd success on server 1[^>]*>$/,
    )
    expect(text).toContain(
      "Invalid option, please type 'y' or 'n'\n\nDo you want to continue(y/n)?",
    )
    expect(await session.quit()).toBe(0)
  })

  test('CMU erases a character at Backspace and the line at Ctrl-U', async () => {
    const session = await TerminalSession.openCmu(sim, nextHsmPair())
    expect(await session.run('server 9\u007f0', /server0>$/)).toContain(
      "Server is in 'E2E' mode...",
    )
    session.write('rubbish\u0015exit\r')
    await session.expect(/aws-cloudhsm>$/)
    expect(await session.quit()).toBe(0)
  })

  test('CMU exits at Ctrl-D and at Ctrl-C', async () => {
    const addresses = nextHsmPair()
    const [first, second] = await Promise.all([
      TerminalSession.openCmu(sim, addresses),
      TerminalSession.openCmu(sim, addresses),
    ])
    first.write('\u0004')
    second.write('list\u0003')
    expect({ ctrlD: await first.ended, ctrlC: await second.ended }).toEqual({
      ctrlD: 0,
      ctrlC: 130,
    })
  })

  test('state with counters shows the operations that CMU sent', async () => {
    const [a, b] = nextHsmPair()
    const session = await TerminalSession.openCmu(sim, [a])
    await session.run('listUsers')
    await session.login('CU', 'app_crypto', 'TEST-wrong-1')
    const { hsms } = await sim.state({ counters: true })
    const counts = [a, b].map((address) => hsms.find(({ eniIp }) => eniIp === address)?.operations)
    // A port scan by another process on this host also counts as a connection.
    expect(counts[0]).toEqual({ connect: expect.any(Number), list: 1, login: 1 })
    expect(counts[1]).not.toHaveProperty('list')
  })
})

describe('CMU commands', () => {
  test('info shows the HSM ID and the logged-in user', async () => {
    const [a, b] = nextHsmPair()
    const { hsmId } = (await sim.state()).hsms.find(({ eniIp }) => eniIp === b) ?? {}
    const session = await TerminalSession.openCmu(sim, [a, b])
    const before = await session.run('info server 1')
    expect(before).toContain(`${hsmId}\t Not logged in\n`)
    await session.login('CO', 'admin', 'TEST-officer-1')
    expect(await session.run('info server 1')).toContain(`${hsmId}\t Logged in as 'admin(CO)'\n`)
    expect((await usersAt(b)).find(({ name }) => name === 'admin')?.sessions).toBe(1)
    await session.run('logoutHSM')
    expect((await usersAt(b)).find(({ name }) => name === 'admin')?.sessions).toBe(0)
    await session.quit()
  })

  test('changePswd changes every server in global mode and one in server mode', async () => {
    const [a, b] = nextHsmPair()
    const session = await TerminalSession.openCmu(sim, [a, b])
    await session.login('CO', 'admin', 'TEST-officer-1')
    const all = await session.change('CU', 'app_crypto', 'TEST-new-1')
    expect(all).toBe(
      `y\nChanging password for app_crypto(CU) on 2 nodes\nchangePswd success on server 0(${a})\nchangePswd success on server 1(${b})\naws-cloudhsm>`,
    )
    await session.run('server 1', /server1>$/)
    const serverModeOutput = await session.change('CU', 'app_crypto', 'TEST-new-2', /server1>$/)
    expect(serverModeOutput).toBe('y\nchangePswd success\nserver1>')
    expect(session.transcript).not.toContain('TEST-new')
    expect(session.transcript).toContain(
      'cluster. AWS does NOT synchronize these changes automatically with the \r\n',
    )
    expect(await hasPassword(a, 'CU:app_crypto', 'TEST-new-1')).toBe(true)
    expect(await hasPassword(b, 'CU:app_crypto', 'TEST-new-2')).toBe(true)
    await session.run('exit', /aws-cloudhsm>$/)
    await session.quit()
  })

  test('changePswd changes nothing after n, or if the passwords differ', async () => {
    const [a, b] = nextHsmPair()
    const session = await TerminalSession.openCmu(sim, [a, b])
    await session.login('CO', 'admin', 'TEST-officer-1')
    await session.run('changePswd CU app_crypto TEST-new-1', /\(y\/n\)\?$/)
    expect(await session.run('n')).toBe('n\nOperation cancelled.\naws-cloudhsm>')
    await session.run('changePswd CU app_crypto -hpswd', /Enter new password: $/)
    await session.run('TEST-new-1', /Re-enter new password: $/)
    expect(await session.run('TEST-new-2')).toContain('Password Mismatch\n')
    expect(await hasPassword(a, 'CU:app_crypto', 'TEST-old-1')).toBe(true)
    await session.quit()
  })

  test('after changePswd fails, R retries, I skips the server and A stops without a rollback', async () => {
    const [a, b] = nextHsmPair()
    const ids = (await sim.state()).hsms
      .filter(({ eniIp }) => eniIp === a || eniIp === b)
      .map(({ hsmId }) => hsmId)
    const session = await TerminalSession.openCmu(sim, [a, b])
    await session.login('CO', 'admin', 'TEST-officer-1')
    await sim.fault('logged-in', '--user', 'CU:app_crypto', '--hsm', `${ids[1]}`)
    const menu = /Retry\/Ignore\/Abort\?\(R\/I\/A\):$/
    const failure = `changePswd failed: HSM Error: Deletion or Changing password of a logged in User is denied\nChanging password on node 1(${b}) failed\n\nRetry/Ignore/Abort?(R/I/A):`
    const first = await session.change('CU', 'app_crypto', 'TEST-new-1', menu)
    expect(first).toContain(`changePswd success on server 0(${a})\n${failure}`)
    expect(await session.run('R', menu)).toBe(`R\n${failure}`)
    expect(await session.run('A')).toBe('A\naws-cloudhsm>')
    expect(await hasPassword(a, 'CU:app_crypto', 'TEST-new-1')).toBe(true)
    expect(await hasPassword(b, 'CU:app_crypto', 'TEST-old-1')).toBe(true)
    // Now the first server fails and is skipped.
    await sim.fault('logged-in', '--user', 'CU:app_crypto', '--hsm', `${ids[1]}`, '--off')
    await sim.fault('logged-in', '--user', 'CU:app_crypto', '--hsm', `${ids[0]}`)
    await session.change('CU', 'app_crypto', 'TEST-new-2', menu)
    expect(await session.run('I')).toBe(`I\nchangePswd success on server 1(${b})\naws-cloudhsm>`)
    expect(await hasPassword(a, 'CU:app_crypto', 'TEST-new-1')).toBe(true)
    expect(await hasPassword(b, 'CU:app_crypto', 'TEST-new-2')).toBe(true)
    await session.quit()
  })

  test("deleteUser doesn't ask for confirmation, and A keeps what it has deleted before a failure", async () => {
    const [a, b] = nextHsmPair()
    const { hsmId } = (await sim.state()).hsms.find(({ eniIp }) => eniIp === b) ?? {}
    const session = await TerminalSession.openCmu(sim, [a, b])
    await session.login('CO', 'admin', 'TEST-officer-1')
    await sim.fault('logged-in', '--user', 'CU:app_batch', '--hsm', `${hsmId}`)
    await session.run('deleteUser CU app_batch', /Retry\/Abort\?\(R\/A\):$/)
    await session.run('A')
    expect(await usersAt(a)).not.toContainEqual(expect.objectContaining({ name: 'app_batch' }))
    expect(await usersAt(b)).toContainEqual(expect.objectContaining({ name: 'app_batch' }))
    await session.quit()
  })

  test('createUser creates a user, and fails if the name is taken', async () => {
    const [a, b] = nextHsmPair()
    const session = await TerminalSession.openCmu(sim, [a, b])
    await session.login('CO', 'admin', 'TEST-officer-1')
    await session.run('createUser CU joe TEST-joe-1', /\(y\/n\)\?$/)
    expect(await session.run('y')).toContain(
      `Creating User joe(CU) on 2 nodes\ncreateUser success on server 0(${a})\n`,
    )
    await session.run('createUser CU JOE TEST-joe-1', /\(y\/n\)\?$/)
    expect(await session.run('y', /\(R\/I\/A\):$/)).toContain(
      `creating user on server 0(${a}) failed\n`,
    )
    await session.run('A')
    await session.quit()
  })

  test('CMU accepts an unambiguous abbreviation, and has a help', async () => {
    const session = await TerminalSession.openCmu(sim, nextHsmPair())
    expect(await session.run('listU')).toContain('Number of users found:5\n')
    expect(await session.run('help loginHSM')).toContain(
      'loginHSM <user-type> <user-name> <password | -hpswd>',
    )
    await session.quit()
  })
})

describe('CMU without a terminal', () => {
  function runWithPipes(
    config: string,
    input: string,
  ): Promise<{ output: string; code: number | null }> {
    return new Promise((resolve) => {
      const child = spawn(sim.ready.managementUtility, [config], {
        env: {},
        stdio: ['pipe', 'pipe', 'inherit'],
      })
      let output = ''
      child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
        output += chunk
      })
      child.on('close', (code) => resolve({ output, code }))
      child.stdin.end(input)
    })
  }

  test('CMU reads commands from a pipe', async () => {
    const [a, b] = nextHsmPair()
    const { code, output } = await runWithPipes(
      await writeCmuConfig(sim.dir, [a, b]),
      'loginHSM CO admin TEST-officer-1\nlogoutHSM\nquit\n',
    )
    expect(code).toBe(0)
    expect(output).toContain(`aws-cloudhsm>loginHSM success on server 0(${a})\n`)
    expect(output).toMatch(/aws-cloudhsm>\n\ndisconnecting from servers, please wait\.\.\.\n$/)
  })

  test('CMU exits before the first prompt if its config is missing or invalid', async () => {
    expect(await runWithPipes('/nonexistent.cfg', '')).toEqual({
      code: 1,
      output: 'Cannot access the config file /nonexistent.cfg\n',
    })
    const config = await writeCmuConfig(sim.dir, ['127.0.0.1'], (entry) => ({
      ...entry,
      port: 'many',
    }))
    expect(await runWithPipes(config, '')).toEqual({
      code: 1,
      output: `Server "port" is missing from ${config}\n`,
    })
  })

  test.each([
    'no',
    undefined,
  ])('CMU skips a server whose "enable" is %s, also in a config with comments', async (enable) => {
    const [a, b] = [addresses[0] ?? '', addresses[1] ?? '']
    const config = await writeCmuConfig(sim.dir, [a, b], (entry, index) => ({
      ...entry,
      name: `server${index}`,
      enable: index === 0 ? enable : 'yes',
    }))
    await writeFile(config, `// A comment\n${(await readFile(config, 'utf8')).replace(/}$/, ',}')}`)
    const { output } = await runWithPipes(config, 'quit\n')
    expect(output).toContain(`Connecting to server 'server1': hostname '${b}', port 2225...\n`)
    expect(output).toContain('E2E enabled on server 0(server1)\n')
    expect(output).not.toContain("'server0'")
  })
})
