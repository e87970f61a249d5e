import { isSuccess } from '../../../src/hsm/cloudhsm-cli/commands.js'
import { withoutLog } from '../../../src/hsm/cloudhsm-cli/log.js'
import { openClient } from '../../../src/hsm/open-client.js'
import type { Belief } from '../belief.js'
import { dataOf, flagsOf, type User } from '../cli.js'
import { type ClusterLab, withOtherPassword } from '../cluster-lab.js'

/** These are about CloudHSM CLI as a program. */
export const PROGRAM_BELIEFS: readonly Belief<ClusterLab>[] = [
  {
    name: '`--version` shows a version that has `user replicate`',
    switch: 'cliVersion',
    flips: ['5.14.0'],
    holds: async (lab) => {
      const version = await (await openClient(lab.clientOptions)).version()
      return version !== null && version.localeCompare('5.15.0', 'en', { numeric: true }) >= 0
    },
  },
  {
    name: 'It reads the client config that `--config` names',
    switch: 'cliConfigOption',
    holds: (lab) => lab.readsConfig(),
  },
  {
    name: "Its help doesn't list `--config`",
    switch: 'cliConfigInHelp',
    holds: async (lab) => {
      const cli = await lab.start({ command: 'interactive --help' })
      await cli.reaches()
      if (cli.driver.exitCode !== 0) throw new Error("it didn't show its help")
      return !cli.driver.lastOutput().includes('--config')
    },
  },
  {
    name: "lockstep's own session can list users and keys, change a password and log in",
    holds: async (lab) => {
      const admin = await lab.createUser('admin')
      const { name, password } = withOtherPassword(await lab.createUser())
      const { cluster } = lab
      const send = { beforeSend: async () => {} }
      const session = await (await openClient(lab.clientOptions)).open([cluster], lab.around.signal)
      try {
        await session.listUsers()
        await session.quorum(cluster)
        await session.login(cluster, { type: 'CO', name: admin.name }, admin.password, send)
        const change = await session.setPassword(cluster, { type: 'CU', name }, password, send)
        await session.logout()
        const login = await session.login(cluster, { type: 'CU', name }, password, send)
        if (change.kind !== 'done' || login.kind !== 'done') return false
        return (await session.listKeys?.(cluster))?.length === 0
      } finally {
        await session.close()
      }
    },
  },
  {
    name: "It doesn't ask the terminal for the cursor's position",
    switch: 'cliLineEditor',
    holds: async (lab) => {
      const { turns } = await lab.open()
      return !turns.some(({ printed }) => printed.includes('\x1b[6n'))
    },
  },
  {
    name: 'With a log file that it can write, it prints no log',
    switch: 'cliLogNoise',
    flips: [1],
    holds: async (lab) => {
      const cli = await lab.open({ config: {} })
      await cli.runFor('login', lab.inventUser())
      return cli.turns.every(({ printed }) => withoutLog(printed) === printed)
    },
  },
  {
    name: 'It asks for a password on the terminal, even if its streams are redirected',
    switch: 'cliPromptStream',
    holds: async (lab) => {
      const command = `login ${flagsOf(lab.inventUser())}`
      const script = 'exec "$0" "$@" </dev/null >/dev/null 2>&1'
      const cli = await lab.start({ command, script })
      // The driver takes a question before any input for a wrapper's.
      await cli.reaches().catch((error) => cli.driver.isAsking || Promise.reject(error))
      return cli.driver.prompt() === 'password'
    },
  },
  {
    name: "It keeps ignoring SIGINT and SIGTERM if it's started to",
    holds: async (lab) => {
      const cli = await lab.open({ script: 'echo $$ >pid; exec "$0" "$@"' })
      const pid = Number(Buffer.from(cli.folder.read('pid')).toString())
      for (const signal of ['SIGINT', 'SIGTERM']) process.kill(pid, signal)
      return cli.run('cluster hsm-info').then(isSuccess, () => false)
    },
  },
  {
    name: 'A single command that fails exits with its `error_code`',
    switch: 'cliExitStatus',
    holds: async (lab) => {
      const as = await lab.createUser()
      const cli = await lab.start({ command: `user delete ${flagsOf(lab.inventUser())}`, as })
      const answer = await cli.answer()
      if (answer.kind !== 'answered' || answer.errorCode === 0)
        throw new Error("the command didn't fail with JSON")
      return cli.driver.exitCode === answer.errorCode
    },
  },
  {
    name: 'A single command that needs no login still tries `CLOUDHSM_PIN`',
    switch: 'cliReadingLogsIn',
    holds: async (lab) => {
      const user = await lab.createUser()
      const readAs = async (as: User) =>
        (await lab.start({ command: 'cluster hsm-info', as })).answer()
      dataOf(await readAs(user))
      return !isSuccess(await readAs(withOtherPassword(user)))
    },
  },
]
