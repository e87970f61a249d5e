import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals'
import type { EniIp, HsmId, RegionName } from '../../src/core/ids.js'
import { systemClock } from '../../src/core/io/clock.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { type Target, targetsOf } from '../../src/hsm/api/target.js'
import { Transcript } from '../../src/hsm/api/transcript.js'
import { Dialog } from '../../src/hsm/common/dialog.js'
import { errorOf } from '../assertions/errors.js'
import { spawnProgram } from '../harness/lockstep.js'
import { onHsmRequest } from '../harness/simulator.js'
import { tempFolders } from '../harness/temp-folder.js'
import {
  A,
  ADMIN,
  ADMIN_PASSWORD,
  APP,
  clientOf,
  DONE,
  failureOf,
  idsOf,
  NEW,
  SEND,
  startFleet,
} from './fleet.js'

const newFolder = tempFolders()
// The pauses before a restart take no time.
beforeEach(() => void jest.spyOn(systemClock, 'wait').mockResolvedValue())
afterEach(() => void jest.restoreAllMocks().useRealTimers())

/** A cluster at an address where no HSM listens. */
const CLUSTER: Omit<Target, 'id'> = {
  clusterId: A,
  region: 'us-east-1' as RegionName,
  hsms: [{ hsmId: 'hsm-aaaaaaaaaa2' as HsmId, eniIp: '127.0.0.1' as EniIp }],
  ignored: [],
}

function clientWith(utility: UtilityName, utilityPath: string, options = {}) {
  return clientOf(utility, { utilityPath, ...options })
}

async function openWith(utility: UtilityName, path: string, options = {}) {
  return (await clientWith(utility, path, options)).open(
    targetsOf(utility, CLUSTER),
    new AbortController().signal,
  )
}

function clusterElement({ clusterId, hsms }: Pick<Target, 'clusterId' | 'hsms'>) {
  const servers = hsms.map(({ eniIp }) => ({ hostname: eniIp }))
  return { type: 'hsm1', cluster: { cluster_id: clusterId, servers } }
}

function setVariables(variables: NodeJS.ProcessEnv) {
  return jest.replaceProperty(process, 'env', { ...process.env, ...variables })
}

/** Writes a shell script that plays the utility or its wrapper, and returns its path. */
async function script(lines: string, mode = 0o755): Promise<string> {
  const path = join(await newFolder(), 'utility')
  await writeFile(path, `#!/bin/sh\n${lines}\n`, { mode })
  return path
}

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s', (utility) => {
  test.each([
    [
      'lacks a library',
      "echo 'error while loading shared libraries: libssl.so.1.1' >&2; exit 127",
      'libssl.so.1.1',
    ],
    ['needs a newer system', "echo 'version `GLIBC_2.34'\\'' not found' >&2; exit 1", 'GLIBC_2.34'],
    ['crashes', 'kill -SEGV $$', 'exit code 139'],
  ])('a program that %s is blamed, not an HSM', async (_, lines, reason) => {
    const error = await errorOf(async () => openWith(utility, await script(lines)))
    expect(error).toMatchObject({
      code: 'UTILITY_FAILED',
      message: expect.stringContaining(reason),
    })
  })

  test.each([
    [
      'is denied by sudo',
      "echo 'Sorry, user ops is not allowed to execute it'; exit 1",
      'Sorry, user ops',
    ],
    [
      "can't reach its host",
      "echo 'ssh: connect to host b: Connection refused'; exit 255",
      'ssh: connect',
    ],
    ['refuses with exit code 0', "echo 'Closed for maintenance'", 'Closed for maintenance'],
  ])('a wrapper that %s is quoted, and neither an HSM nor a client config is blamed', async (_, lines, words) => {
    const error = await errorOf(async () => openWith(utility, await script(lines)))
    expect(error).toMatchObject({
      code: 'UTILITY_FAILED',
      message: expect.stringContaining(`  | ${words}`),
    })
  })

  test.each([
    '[sudo] password for ops: ',
    'Enter PEM pass phrase:',
    'Continue connecting (yes/no/[fingerprint])? ',
  ])('"%s" at the start is reported as a question, and not as a timeout', async (question) => {
    const path = await script(`printf '${question}'; read -r _`)
    const error = await errorOf(openWith(utility, path))
    expect(error.code).toBe('UTILITY_FAILED')
    expect(error.message).toContain('stopped to ask for input')
    expect(error.message).toContain(`  | ${question.trim()}`)
  })

  test('a wrapper that needs a terminal and prints a banner works', async () => {
    const { utilityPath, a } = await startFleet(utility)
    const path = await script(`[ -t 0 ] && [ -t 1 ] || exit 1
      echo 'Welcome to Ubuntu 22.04.3 (cloudhsm wrapper 1.2.3)'
      '${utilityPath}' "$@"
      echo 'Connection to 5.1.1.1 closed.'`)
    const client = await clientWith(utility, relative('.', path))
    const session = await client.open([a], new AbortController().signal)
    expect(await session.listUsers(a).finally(() => session.close())).not.toHaveLength(0)
    expect(await client.readVersion()).toEqual(
      utility === 'cmu' ? null : expect.stringMatching(/^5\.\d\d\./),
    )
  })

  test("a program that is missing, a folder or isn't executable is refused", async () => {
    const errorCodeOf = async (path: string) => (await errorOf(() => openWith(utility, path))).code
    expect(await errorCodeOf('/no/such/program')).toBe('UTILITY_FAILED')
    expect(await errorCodeOf(await newFolder())).toBe('UTILITY_FAILED')
    expect(await errorCodeOf(await script('', 0o644))).toBe('UTILITY_FAILED')
  })
})

test.each([
  ['cmu', 'before the banner', ''],
  ['cloudhsm-cli', 'on --version', ''],
  ['cloudhsm-cli', 'on --help', '[ "$1" = --version ] && exit 2'],
] as const)('a wrapper of %s that hangs %s is quoted, and no HSM is blamed', async (utility, _, firstLine) => {
  const { a } = await startFleet(utility)
  const transcript = new Transcript()
  const path = await script(`${firstLine}\necho Pulling; read -r _`)
  const client = await clientWith(utility, path, { transcript, responseTimeoutMs: 1_000 })
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] })
  const error = errorOf(client.open([a], new AbortController().signal))
  while (!transcript.format('test').includes('Pulling')) await setImmediate()
  await jest.advanceTimersByTimeAsync(1_000)
  jest.useRealTimers()
  expect(await error).toMatchObject({
    code: 'UTILITY_FAILED',
    message: expect.stringContaining('  | Pulling'),
  })
})

describe('cloudhsm-cli', () => {
  /** A script that takes `--config` only before the mode, keeps a copy of that file, and fails. */
  const FAILING = `case "$*" in
    --version) echo 'CloudHSM CLI, version 5.17.1-1.el9 (10.0.0.1)' ;;
    interactive*) echo "error: unexpected argument '--config' found" ;;
    --config*) cp "$2" "$0.cfg"
      echo '2026-11-29T02:31:02.150+02:00 ERROR unknown issuer' > session.log.2026-11-29
      echo 'Error: "Could not read certificate"'; exit 1 ;;
  esac`

  test("a session's client config has the host's settings, the target's HSMs and its own log", async () => {
    const path = await script(FAILING)
    const servers = [{ hostname: '10.0.0.9', port: 2223 }]
    const installed = {
      clusters: [{ type: 'hsm1', cluster: { hsm_ca_file: '/own/ca.crt', servers } }],
    }
    await writeFile(
      `${path}.installed`,
      JSON.stringify({ ...installed, logging: { log_type: 'term' } }),
    )
    await errorOf(openWith('cloudhsm-cli', path, { clientConfig: `${path}.installed` }))
    expect(JSON.parse(await readFile(`${path}.cfg`, 'utf8'))).toMatchObject({
      clusters: [
        {
          cluster: {
            cluster_id: A,
            hsm_ca_file: '/own/ca.crt',
            servers: [{ hostname: '127.0.0.1' }],
          },
        },
      ],
      logging: {
        log_type: 'file',
        log_file: expect.stringContaining('lockstep-session-'),
        log_interval: 'daily',
      },
    })
  })

  test("a start that fails because of a certificate shows the program's log and blames no HSM", async () => {
    expect(await failureOf(openWith('cloudhsm-cli', await script(FAILING)))).toMatchObject({
      kind: 'not-understood',
      where: { hsmIds: [] },
      message: expect.stringMatching(/Could not read certificate.*log: unknown issuer/s),
    })
  })

  test('a program that rejects --version but shows its help has an unknown version', async () => {
    const path = await script(
      '[ "$1" = --version ] && { echo 5.1.1 rejects that; exit 2; }; echo --config',
    )
    expect(await (await clientWith('cloudhsm-cli', path)).readVersion()).toBeNull()
  })

  test('a wrapper that shows the help but refuses the session is quoted, and no HSM is blamed', async () => {
    const path = await script(
      'case "$*" in *.cfg) echo Not allowed; exit 1 ;; *) echo --config ;; esac',
    )
    const { a } = await startFleet('cloudhsm-cli')
    const client = await clientWith('cloudhsm-cli', path)
    const error = await errorOf(() => client.open([a], new AbortController().signal))
    expect(error).toMatchObject({
      code: 'UTILITY_FAILED',
      message: expect.stringContaining('  | Not allowed'),
    })
  })

  test.each([
    ['--config is not supported', 1, { code: 'CLIENT_CONFIG_UNUSABLE' }],
    ['permission denied', 1, { kind: 'not-understood' }],
    [
      'CA certificate key too weak',
      1,
      { remedy: { instruction: expect.stringContaining('5.17.2') } },
    ],
    ['received fatal alert: CertificateRequired', 1, { kind: 'turned-away' }],
  ])('a start that fails with "%s" and exit code %d is %j', async (words, exitCode, expected) => {
    const { a } = await startFleet('cloudhsm-cli')
    const path = await script(
      `[ "$1" = --version ] && exec echo 5.17.1; echo "Error: ${words}"; exit ${exitCode}`,
    )
    const client = await clientWith('cloudhsm-cli', path)
    await expect(client.open([a], new AbortController().signal)).rejects.toMatchObject(expected)
  })

  test.each([
    [2, 'a session'],
    [3, 'HSM_UNREACHABLE'],
  ])('%d failed starts at open ports end with %s', async (failures, expected) => {
    const { a, utilityPath } = await startFleet('cloudhsm-cli')
    const path = await script(`[ "$1" = --version ] && exec echo 5.17.1
      echo >> "$0.starts"
      [ $(wc -l < "$0.starts") -gt ${failures} ] && exec '${utilityPath}' "$@"
      echo 'Error: "Failed to initialize hsm1 context"'; exit 1`)
    const client = await clientWith('cloudhsm-cli', path)
    const outcome = await client.open([a], new AbortController().signal).then(
      (session) => session.close().then(() => 'a session'),
      (error) => error.code,
    )
    expect(outcome).toBe(expected)
  })

  test('a program that ignores --config is detected, although its answers look right', async () => {
    const { sim, a, b } = await startFleet('cloudhsm-cli')
    const path = await script(`[ "$1" = --version ] && exec echo 5.17.1
      exec '${sim.env['LOCKSTEP_CLOUDHSM_CLI']}' "$1" "$2" "$3" --config "$0.cfg"`)
    const targets = [{ ...a, hsms: a.hsms.slice(1) }]
    const clusters = targets.map(({ clusterId }) => clusterElement({ clusterId, hsms: b.hsms }))
    await writeFile(`${path}.cfg`, JSON.stringify({ clusters }))
    const client = await clientWith('cloudhsm-cli', path)
    await expect(client.open(targets, new AbortController().signal)).rejects.toMatchObject({
      code: 'CLIENT_CONFIG_UNUSABLE',
    })
  })

  test('the test of --config tests no port, although its start fails', async () => {
    const { a, open } = await startFleet('cloudhsm-cli')
    const findUnreachable = jest.spyOn(Dialog.prototype, 'findUnreachable')
    await open([a])
    expect(findUnreachable).toHaveBeenCalled()
    const targets = findUnreachable.mock.calls.flatMap(([suspects]) => suspects)
    expect(targets.flatMap(({ hsms }) => hsms)).toEqual([])
  })

  test('a CloudHSM CLI too old for --cluster-id is refused', async () => {
    const error = await errorOf(async () =>
      openWith('cloudhsm-cli', await script('echo cloudhsm-cli 5.9.0')),
    )
    expect(error.code).toBe('UTILITY_FAILED')
  })

  test('CloudHSM CLI 5.14 lists users but refuses "user replicate"', async () => {
    const { a, b, open } = await startFleet('cloudhsm-cli', { behaviour: { cliVersion: '5.14.0' } })
    const session = await open([a, b])
    const [user] = await session.listUsers(a)
    expect((await errorOf(() => user && session.replicate(a, b, user, SEND))).code).toBe(
      'UTILITY_FAILED',
    )
  })
})

test("without --config, a cluster's entry needs its ID, a current address, and no other cluster's", async () => {
  const { sim, a, b, utilityPath } = await startFleet('cloudhsm-cli', {
    behaviour: { cliConfigOption: false },
  })
  const clientConfig = join(sim.dir, 'cloudhsm-cli.cfg')
  const client = await clientOf('cloudhsm-cli', { utilityPath, clientConfig })
  async function openWithEntry(entry: typeof a): Promise<void> {
    await writeFile(clientConfig, JSON.stringify({ clusters: [clusterElement(entry)] }))
    await (await client.open([a], new AbortController().signal)).close()
  }

  const oneHsm = a.hsms.slice(0, 1)
  for (const entry of [
    { ...a, clusterId: b.clusterId },
    { ...a, hsms: b.hsms },
    { ...a, hsms: [...oneHsm, ...b.hsms] },
  ])
    expect(await errorOf(openWithEntry(entry))).toMatchObject({ code: 'CLIENT_CONFIG_UNUSABLE' })
  await openWithEntry({ ...a, hsms: oneHsm })
})

/**
 * A shell command that succeeds only in a session, since no other start has an HSM in its config.
 */
const IN_SESSION = 'case $(cat session.cfg 2> /dev/null) in *hostname*) ;; *) false ;; esac'

/** Changes a password, while all processes of the utility get signals as the HSM gets the write. */
async function writeUnderSignals(
  utility: UtilityName,
  { a, utilityPath }: Awaited<ReturnType<typeof startFleet>>,
  signals: readonly NodeJS.Signals[],
) {
  // The wrapper's parent leads the process group.
  const path = await script(`${IN_SESSION} && echo $PPID > "$0.pid"; exec '${utilityPath}' "$@"`)
  const session = await (await clientWith(utility, path)).open([a], new AbortController().signal)
  // CMU's first login starts a trial session, which overwrites the file.
  const group = Number.parseInt(await readFile(`${path}.pid`, 'utf8'), 10)
  await session.login(a, ADMIN, ADMIN_PASSWORD, SEND)
  using _listening = onHsmRequest((operation) => {
    if (operation === 'change') for (const signal of signals) process.kill(-group, signal)
  })
  return await session.setPassword(a, APP, NEW, SEND).finally(() => session.close())
}

test('cloudhsm-cli finishes a write although all of its processes get signals', async () => {
  const fleet = await startFleet('cloudhsm-cli')
  const write = writeUnderSignals('cloudhsm-cli', fleet, ['SIGTERM', 'SIGINT', 'SIGHUP'])
  expect(await write).toEqual(DONE)
  expect(await fleet.changed()).toEqual(idsOf(fleet.a))
})

test('a write counts as disconnected if SIGTERM ends CMU before the reply', async () => {
  const fleet = await startFleet('cmu')
  // This fault holds back the reply, so that it can't arrive before the signal.
  await fleet.sim.fault('die-after', '--operation', 'change')
  const write = writeUnderSignals('cmu', fleet, ['SIGTERM'])
  await expect(write).rejects.toMatchObject({ kind: 'disconnected' })
  expect(await fleet.changed()).toEqual(idsOf(fleet.a))
})

test("a session doesn't wait for CMU's sleep after quit, and its transcript says who ended it", async () => {
  const { a, utilityPath } = await startFleet('cmu')
  const transcript = new Transcript()
  const path = await script(`'${utilityPath}' "$@"; touch "$0.awoke"`)
  const client = await clientWith('cmu', path, { transcript })
  const session = await client.open([a], new AbortController().signal)
  jest.useFakeTimers({ doNotFake: ['nextTick', 'setImmediate', 'queueMicrotask'] })
  const closed = session.close()
  while (!transcript.format('test').includes('disconnecting')) await setImmediate()
  jest.advanceTimersByTime(200)
  await closed
  expect(existsSync(`${path}.awoke`)).toBe(false)
  expect(transcript.format('test')).toMatch(/\n# ended by lockstep\n$/)
})

test('a transcript gives the exit code of a utility that something else has killed', async () => {
  const transcript = new Transcript()
  await errorOf(openWith('cmu', await script('kill -KILL $$'), { transcript }))
  expect(transcript.format('test')).toMatch(/\n# exit code 137\n$/)
})

test('cloudhsm-cli finishes a write after lockstep was killed, and then ends by itself', async () => {
  const { sim, a, utilityPath, changed } = await startFleet('cloudhsm-cli')
  // The pipe closes when the session's wrapper and utility are gone. A hangup would leave it empty.
  const path = await script(`${IN_SESSION} || exec '${utilityPath}' "$@"
    exec 3> "$0.pipe"; '${utilityPath}' "$@"; echo ended >&3`)
  execFileSync('mkfifo', [`${path}.pipe`])
  const source = new URL('../../src', import.meta.url)
  const stdin = `
    import { Secret } from '${source}/core/text/secret.js'
    import { openClient } from '${source}/hsm/open-client.js'
    const [target, admin, user, utilityPath] = ${JSON.stringify([a, ADMIN, APP, path])}
    const options = { utility: 'cloudhsm-cli', utilityPath, io: { report() {} } }
    const client = await openClient({ ...options, listedClusters: () => [] })
    const session = await client.open([target], new AbortController().signal)
    const send = { async beforeSend() {} }
    await session.login(target, admin, new Secret('${ADMIN_PASSWORD.reveal()}'), send)
    await session.setPassword(target, user, new Secret('${NEW.reveal()}'), send)`
  const { child, ended } = spawnProgram(process.execPath, ['--input-type=module'], {
    stdin,
    // Without a config of its own, this process would read the host's.
    env: { TMPDIR: sim.dir, LOCKSTEP_CLOUDHSM_CLI_CONFIG: join(sim.dir, 'cloudhsm-cli.cfg') },
  })
  using _listening = onHsmRequest((operation) => {
    if (operation === 'change') child.kill('SIGKILL')
  })
  const lastWords = readFile(`${path}.pipe`, 'utf8')
  expect(await ended).toMatchObject({ exitCode: null, stderr: '' })
  expect(await lastWords).toBe('ended\n')
  expect(await changed()).toEqual(idsOf(a))
})

test("a utility gets no password from lockstep's environment, and its folder is removed", async () => {
  setVariables({ CLOUDHSM_PIN: 'admin:TEST-pin' })
  const path = await script('env > "$0.env"; pwd > "$0.cwd"')
  await errorOf(openWith('cmu', path))
  expect(await readFile(`${path}.env`, 'utf8')).not.toContain('TEST-')
  expect(existsSync((await readFile(`${path}.cwd`, 'utf8')).trim())).toBe(false)
})

test("the simulator's variable wins over utility-path", async () => {
  setVariables({ LOCKSTEP_CLOUDHSM_CLI: await script('echo 5.16.0') })
  const client = await clientWith('cloudhsm-cli', await script('echo 5.17.0'))
  expect(await client.readVersion()).toBe('5.16.0')
})

test('opening a client starts no program, and the version is read once', async () => {
  const transcript = new Transcript()
  const client = await clientWith('cloudhsm-cli', await script('echo 5.17.0'), { transcript })
  expect(transcript.format('test')).not.toContain('--version')
  await Promise.all([client.readVersion(), client.readVersion()])
  expect(transcript.format('test').match(/--version/g)).toHaveLength(1)
})
