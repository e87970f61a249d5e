import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { join, relative } from 'node:path'
import { describe, expect, test } from '@jest/globals'
import { clusterElement } from '../../src/client-config/cloudhsm-cli.js'
import type { UtilityName } from '../../src/clusters/choose-utility.js'
import type { EniIp, HsmId, RegionName } from '../../src/common/ids.js'
import { LOCATIONS } from '../../src/hsm/installed-config.js'
import { openClient } from '../../src/hsm/open-client.js'
import { type Target, targetsOf } from '../../src/hsm/target.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { A, failureOf, SEND, startFleet } from './fleet.js'

const newFolder = tempFolders()
const RESPONSE_MS = 4_500
/** No HSM listens there. */
const CLUSTER: Omit<Target, 'id'> = {
  clusterId: A,
  region: 'us-east-1' as RegionName,
  hsms: [{ hsmId: 'hsm-aaaaaaaaaa2' as HsmId, eniIp: '127.0.0.1' as EniIp }],
  ignored: [],
}

const clientWith = (
  utility: UtilityName,
  path: string,
  env: NodeJS.ProcessEnv = {},
  timeoutMs = RESPONSE_MS,
) =>
  openClient({
    utility,
    responseTimeoutMs: timeoutMs,
    env: { PATH: process.env['PATH'], LOCKSTEP_CMU: path, LOCKSTEP_CLOUDHSM_CLI: path, ...env },
  })

const openWith = async (utility: UtilityName, path: string, env: NodeJS.ProcessEnv = {}) =>
  (await clientWith(utility, path, env)).open(
    targetsOf(utility, CLUSTER),
    new AbortController().signal,
  )

const script = async (lines: string, mode = 0o755): Promise<string> => {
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
    ['crashes', 'kill -SEGV $$', 'crashed'],
  ])('a program that %s is blamed, not an HSM', async (_, lines, reason) => {
    const error = await operatorErrorOf(async () => openWith(utility, await script(lines)))
    expect(error).toMatchObject({
      code: 'UTILITY_CANNOT_RUN',
      message: expect.stringContaining(reason),
    })
  })

  test('a silent program times out early if its HSM refuses connections, and its folder is removed', async () => {
    const path = await script(
      'case "$*" in *session.cfg) pwd > "$0.cwd"; read -r _ ;; *) echo --config ;; esac',
    )
    const startedAt = performance.now()
    expect(await failureOf(openWith(utility, path))).toMatchObject({ kind: 'unreachable' })
    expect(performance.now() - startedAt).toBeLessThan(RESPONSE_MS)
    expect(existsSync((await readFile(`${path}.cwd`, 'utf8')).trim())).toBe(false)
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
    [
      'asks for a password',
      "printf '[sudo] password for ops: '; read -r _",
      '[sudo] password for ops:',
    ],
    [
      'asks about a host key',
      "printf 'Continue connecting (yes/no/[fingerprint])? '; read -r _",
      'Continue',
    ],
  ])('a wrapper that %s is quoted, and neither an HSM nor a client config is blamed', async (_, lines, words) => {
    const error = await operatorErrorOf(async () => openWith(utility, await script(lines)))
    expect(error).toMatchObject({
      code: 'UTILITY_NO_ANSWER',
      message: expect.stringContaining(`  | ${words}`),
    })
  })

  test('a wrapper that needs a terminal and prints a banner works', async () => {
    const { sim, a } = await startFleet(utility)
    const path = await script(`[ -t 0 ] && [ -t 1 ] || exit 1
      echo 'Welcome to Ubuntu 22.04.3 (cloudhsm wrapper 1.2.3)'
      '${sim.env[LOCATIONS[utility].programVariable]}' "$@"
      echo 'Connection to 5.1.1.1 closed.'`)
    const client = await clientWith(utility, relative('.', path))
    const session = await client.open([a], new AbortController().signal)
    expect((await session.listUsers().finally(() => session.close())).get(a.id)).not.toHaveLength(0)
    expect(await client.version()).toEqual(
      utility === 'cmu' ? null : expect.stringMatching(/^5\.\d\d\./),
    )
  })

  test("a program that is missing, a folder or isn't executable is refused", async () => {
    const codeOf = async (path: string) =>
      (await operatorErrorOf(() => openWith(utility, path))).code
    expect(await codeOf('/no/such/program')).toBe('UTILITY_NOT_FOUND')
    expect(await codeOf(await newFolder())).toBe('UTILITY_NOT_EXECUTABLE')
    expect(await codeOf(await script('', 0o644))).toBe('UTILITY_NOT_EXECUTABLE')
  })
})

test('a wrapper that hangs before the banner of CMU is quoted, and no HSM is blamed', async () => {
  const { a } = await startFleet('cmu')
  const client = await clientWith('cmu', await script('echo Pulling; read -r _'), {}, 1_000)
  const error = await operatorErrorOf(() => client.open([a], new AbortController().signal))
  expect(error).toMatchObject({
    code: 'UTILITY_NO_ANSWER',
    message: expect.stringContaining('  | Pulling'),
  })
})

describe('cloudhsm-cli', () => {
  /** Takes `--config` only before the mode, keeps a copy of that file, and fails. */
  const FAILING = `case "$*" in
    --version) echo 'CloudHSM CLI, version 5.17.1-1.el9 (10.0.0.1)' ;;
    interactive*) echo "error: unexpected argument '--config' found" ;;
    --config*) cp "$2" "$0.cfg"
      echo '2026-11-29T02:31:02.150Z ERROR unknown issuer' > session.log.2026-11-29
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
    await failureOf(
      openWith('cloudhsm-cli', path, { LOCKSTEP_CLOUDHSM_CLI_CONFIG: `${path}.installed` }),
    )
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
      logging: { log_type: 'file', log_file: expect.stringContaining('lockstep-session-') },
    })
  })

  test("a start that fails because of a certificate shows the program's log and blames no HSM", async () => {
    expect(await failureOf(openWith('cloudhsm-cli', await script(FAILING)))).toMatchObject({
      kind: 'not-understood',
      message: "cloudhsm-cli can't connect: Could not read certificate",
      where: { hsmIds: [] },
      transcript: expect.stringContaining('log: unknown issuer'),
    })
  })

  const HELP = "echo 'Usage: cloudhsm-cli interactive'"

  test.each([
    [
      'hangs on --version',
      `[ "$1" = --version ] && { echo Pulling; read -r _; }; echo --config`,
      '"--version"',
    ],
    ['hangs on --help', `[ "$1" = --help ] && { echo Pulling; read -r _; }; ${HELP}`, '"--help"'],
    [
      "prints docker's usage",
      "echo 'Usage: docker --config string'; echo Pulling; exit 125",
      '"--help"',
    ],
  ])("a program that %s didn't answer, and isn't reported as lacking --config", async (_, lines, question) => {
    const error = await operatorErrorOf(async () =>
      (await clientWith('cloudhsm-cli', await script(lines), {}, 1_000)).version(),
    )
    expect(error.code).toBe('UTILITY_NO_ANSWER')
    expect(error.message).toMatch(
      new RegExp(`^utility didn't answer ${question}\n.*  \\| Pulling$`, 's'),
    )
  })

  test('a program that rejects --version but shows its help has an unknown version', async () => {
    const path = await script(
      '[ "$1" = --version ] && { echo 5.1.1 rejects that; exit 2; }; echo --config',
    )
    expect(await (await clientWith('cloudhsm-cli', path)).version()).toBeNull()
  })

  test('a wrapper that shows the help but refuses the session is quoted, and no HSM is blamed', async () => {
    const path = await script(
      'case "$*" in *.cfg) echo Not allowed; exit 1 ;; *) echo --config ;; esac',
    )
    const { a } = await startFleet('cloudhsm-cli')
    const client = await clientWith('cloudhsm-cli', path)
    const error = await operatorErrorOf(() => client.open([a], new AbortController().signal))
    expect(error).toMatchObject({
      code: 'UTILITY_NO_ANSWER',
      message: expect.stringContaining('  | Not allowed'),
    })
  })

  test.each([
    ['--config is not supported', 1, { code: 'CLI_CONFIG_DIFFERS' }],
    ['permission denied', 2, { kind: 'not-understood' }],
    ['received fatal alert: CertificateRequired', 1, { kind: 'turned-away' }],
  ])('a start that fails with "%s" and exit code %d is %j', async (words, exitCode, expected) => {
    const { a } = await startFleet('cloudhsm-cli')
    const path = await script(
      `[ "$1" = --version ] && exec echo 5.17.1; echo "Error: ${words}"; exit ${exitCode}`,
    )
    const client = await clientWith('cloudhsm-cli', path)
    await expect(client.open([a], new AbortController().signal)).rejects.toMatchObject(expected)
  })

  test('a program that ignores --config is found out, although nothing shows its own', async () => {
    const { sim, a, b } = await startFleet('cloudhsm-cli')
    const path = await script(`[ "$1" = --version ] && exec echo 5.17.1
      exec '${sim.env['LOCKSTEP_CLOUDHSM_CLI']}' "$1" "$2" "$3" --config "$0.cfg"`)
    const targets = [{ ...a, hsms: a.hsms.slice(1) }]
    const clusters = targets.map(({ clusterId }) => clusterElement(clusterId, b.hsms, undefined))
    await writeFile(`${path}.cfg`, JSON.stringify({ clusters }))
    const client = await clientWith('cloudhsm-cli', path, {}, 30_000)
    await expect(client.open(targets, new AbortController().signal)).rejects.toMatchObject({
      code: 'CLI_CONFIG_DIFFERS',
    })
  })

  test('a CloudHSM CLI too old for --cluster-id is refused', async () => {
    const error = await operatorErrorOf(async () =>
      openWith('cloudhsm-cli', await script('echo cloudhsm-cli 5.9.0')),
    )
    expect(error.code).toBe('CLI_TOO_OLD')
  })

  test('CloudHSM CLI 5.14 lists users but refuses "user replicate"', async () => {
    const { a, b, open } = await startFleet('cloudhsm-cli', { behaviour: { cliVersion: '5.14.0' } })
    const session = await open([a, b])
    const [user] = (await session.listUsers()).get(a.id) ?? []
    expect((await operatorErrorOf(() => user && session.replicate(a, b, user, SEND))).code).toBe(
      'CLI_TOO_OLD',
    )
  })

  test('a program without --config works once its fixed client config lists the cluster, but lists no keys of one HSM', async () => {
    const { sim, a, open, client } = await startFleet('cloudhsm-cli', {
      behaviour: { cliConfigOption: false },
    })
    expect((await operatorErrorOf(() => open([a]))).code).toBe('CLI_CONFIG_DIFFERS')
    const config = { clusters: [clusterElement(A, a.hsms, undefined)] }
    await writeFile(join(sim.dir, 'cloudhsm-cli.cfg'), JSON.stringify(config))
    expect((await (await open([a])).listUsers()).get(a.id)).not.toHaveLength(0)
    await client.requireKeyListing?.([a])
    const error = await operatorErrorOf(() =>
      client.requireKeyListing?.([{ ...a, hsms: a.hsms.slice(0, 1) }]),
    )
    expect(error.next[0]).toMatchObject({ command: expect.stringContaining('--allow-one-hsm') })
  })
})
