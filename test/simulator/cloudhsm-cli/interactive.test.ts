import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { simulate } from '../../harness/simulator.js'
import {
  A,
  B,
  CLI_PROMPT,
  CliRunner,
  cliFleet,
  runProgram,
  writeCliConfig,
} from '../support/cloudhsm-cli.js'
import { TerminalSession } from '../support/terminal-session.js'

let cli: CliRunner
beforeAll(async () => {
  const sim = await simulate(cliFleet())
  cli = new CliRunner(sim, await writeCliConfig(sim, [A, B]))
})
afterAll(() => cli.stop())

const LOGIN = 'login --username admin --role admin'
async function logIn(session: TerminalSession, extraOptions = ''): Promise<string> {
  await session.run(`${LOGIN}${extraOptions}`, /\nEnter password:$/)
  return session.run('TEST-officer-1', CLI_PROMPT)
}

describe('interactive mode', () => {
  test('CloudHSM CLI logs in, changes a password and logs out without echoing a password', async () => {
    const session = await cli.open('--cluster-id', A)
    expect(session.transcript).toBe('aws-cloudhsm > ')
    expect(await logIn(session)).toBe(
      `\n${JSON.stringify({ error_code: 0, data: { username: 'admin', role: 'admin' } }, null, 2)}\nadmin@${A} > `,
    )
    await session.run('user change-password --username app_crypto \\', /\n> $/)
    await session.run('--role crypto-user', /\nEnter password:$/)
    await session.run('TEST-typed-1', /\nConfirm password:$/)
    expect(await session.run('TEST-typed-1', CLI_PROMPT)).toContain('"username": "app_crypto"')
    expect(await session.run('logout', CLI_PROMPT)).toMatch(
      /"Logout successful"\n\}\naws-cloudhsm > $/,
    )
    expect(await session.quit()).toBe(0)
    expect(session.transcript).not.toMatch(/TEST-/)
    expect(await cli.matches('CU:app_crypto', 'TEST-typed-1')).toEqual([
      true,
      true,
      true,
      false,
      false,
    ])
  })

  test('user change-password changes nothing if the two entries differ', async () => {
    const session = await cli.open('--cluster-id', B)
    await logIn(session)
    await session.run(
      'user change-password --username app_batch --role crypto-user',
      /Enter password:$/,
    )
    await session.run('TEST-one-12', /Confirm password:$/)
    expect(await session.run('TEST-two-12', CLI_PROMPT)).toContain('"error_code": 1')
    for (const attempt of ['TEST-one-12', 'TEST-two-12']) {
      expect(await cli.matches('CU:app_batch', attempt)).not.toContain(true)
    }
  })

  test('user replicate works after a login to both clusters, and the prompt shows both', async () => {
    const session = await cli.open('--cluster-id', A)
    await session.run(`${LOGIN} --cluster-id ${B}`, /Enter password:$/)
    expect(await session.run('TEST-officer-1', CLI_PROMPT)).toContain(`\nadmin@${B} > `)
    expect(await logIn(session)).toContain(`\nadmin@${A}, admin@${B} > `)
    const output = await session.run(
      `user replicate --username app_crypto --role crypto-user --source-cluster-id ${A} --destination-cluster-id ${B}`,
      CLI_PROMPT,
    )
    expect(output).toContain('"message": "Successfully replicated user"')
  })

  test('interactive mode continues after a usage error, a failed command and a second login', async () => {
    const session = await cli.open('--cluster-id', A)
    expect(await session.run('user lst', CLI_PROMPT)).toContain(
      "error: unrecognized subcommand 'lst'",
    )
    expect(await session.run("user list --cluster-id 'open", CLI_PROMPT)).toContain('error: ')
    expect(await session.run('logout', CLI_PROMPT)).toContain('"error_code": 1')
    await logIn(session)
    expect(await session.run(`${LOGIN} --password TEST-officer-1`, CLI_PROMPT)).toContain(
      '"error_code": 1',
    )
    expect(await session.quit()).toBe(0)
  })

  test('interactive mode exits if the config has several clusters and there is no default', async () => {
    const session = cli.startOnTerminal('interactive', '--config', cli.config)
    expect(await session.ended).toBe(1)
    expect(session.transcript).toContain('multiple clusters provided in configuration file')
  })
})

describe('login', () => {
  test('a login that one HSM rejects is undone on the others, and can be repeated', async () => {
    const session = await cli.open('--cluster-id', B)
    const [, , , hsm] = (await cli.sim.state()).hsms
    await cli.sim.fault('refuse-login', '--hsm', hsm?.hsmId ?? '', '--nth', '1')
    async function countAdminSessions() {
      return (await cli.sim.state()).hsms
        .filter(({ clusterId }) => clusterId === B)
        .map(({ users }) => users[0]?.sessions)
    }
    const before = await countAdminSessions()
    const refused = await logIn(session)
    expect(refused).toContain('"error_code": 1')
    expect(await countAdminSessions()).toEqual(before)
    expect(await logIn(session)).toContain('"error_code": 0')
    expect(await countAdminSessions()).toEqual(before.map((count) => (count ?? 0) + 1))
    await cli.sim.fault('refuse-login', '--hsm', hsm?.hsmId ?? '', '--off')
    await session.quit()
  })
})

describe('interactive mode without a terminal', () => {
  test('CloudHSM CLI reads commands from a pipe, and exits with 0 even if one fails', async () => {
    const lines = `${LOGIN} --password "TEST-officer-1"\nuser delete --username unknown --role crypto-user\nquit\n`
    const args = ['interactive', '--config', cli.config, '--cluster-id', A]
    const { code, stdout } = await runProgram(cli.sim.ready.cloudhsmCli, args, {}, lines)
    expect(code).toBe(0)
    expect(stdout).toContain('"data": "Specified user does not exist"')
  })

  test('CloudHSM CLI asks for a password on the terminal while commands come from a pipe', async () => {
    const { cloudhsmCli } = cli.sim.ready
    const script = `printf '${LOGIN}\\nlogout\\n' | '${cloudhsmCli}' interactive --config '${cli.config}' --cluster-id ${A}`
    const session = new TerminalSession('/bin/sh', ['-c', script])
    await session.expect(/Enter password:$/)
    session.write('TEST-officer-1\r')
    expect(await session.ended).toBe(0)
    expect(session.transcript).toContain('"data": "Logout successful"')
    expect(session.transcript).not.toContain('TEST-')
  })

  test('a password prompt fails without a terminal', async () => {
    const args = ['interactive', '--config', cli.config, '--cluster-id', A]
    const { stdout } = await runProgram(
      cli.sim.ready.cloudhsmCli,
      args,
      {},
      `${LOGIN}\nTEST-officer-1\n`,
    )
    expect(stdout).toContain('No terminal to ask for a password')
  })
})
