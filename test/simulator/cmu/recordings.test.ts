// Types the recordings of AWS's real CMU at the simulated one, and compares what they print.
import { expect, test } from '@jest/globals'
import type { Switches } from '../../../src/simulator/core/switches.js'
import { RECORDED_PROMPT, RECORDINGS, readRecording } from '../../harness/cmu-recordings.js'
import { simulate } from '../../harness/simulator.js'
import { fastForward } from '../../hsm/fleet.js'
import { TerminalSession, writeCmuConfig } from '../support/terminal-session.js'

/** What it takes to play a recording again. In a fault, `0` and `1` stand for that server's HSM. */
interface Scene {
  /** The faults that the HSMs have before CMU starts. */
  readonly before?: readonly string[]
  /** The fault for each note in the recording, in order. */
  readonly faults?: readonly string[]
  /** The passwords to type, in order. All further ones are the admin's. */
  readonly passwords?: readonly string[]
  readonly behaviour?: Partial<Switches>
  /** Matches the recorded lines that the simulator leaves out on purpose. */
  readonly lacks?: RegExp
}

const [ADMIN, OLD, NEW] = ['TEST-officer-1', 'TEST-old-1', 'TEST-new-1']
const ONE_FAILED_LOGIN = 'failures --user CU:app_a --count 1'

const SCENES: Readonly<Record<string, Scene>> = {
  busy: { faults: ['busy'] },
  'busy-tokens': { faults: ['busy'] },
  'change-users': {},
  'lost-during-change': { faults: ['drop --operation change'] },
  'lost-during-login': { faults: ['drop --operation login'] },
  'lost-during-sync-user': { before: [ONE_FAILED_LOGIN], faults: ['drop --operation insert'] },
  'lost-while-idle': { before: [ONE_FAILED_LOGIN], faults: ['unreachable --hsm 1'] },
  mistakes: { passwords: [ADMIN, OLD, NEW] },
  refusals: { passwords: [NEW, NEW, 'short'], faults: ['logged-in --user CU:app_a'] },
  'server-mode': { passwords: [OLD], faults: ['busy', 'unreachable --hsm 1'] },
  'start-ca-missing': { behaviour: { ownerCertificateChecked: true } },
  // The simulator has no TLS, so it lacks OpenSSL's reasons.
  'start-ca-wrong': {
    before: ['limited'],
    lacks: /^(Certificate ERROR|Please check|\d+:error).*/gm,
  },
  'start-closed-at-once': { before: ['drop --operation connect --hsm 1'] },
  'start-handshake-timeout': { before: ['silent --hsm 1'] },
  'start-second-refuses': { before: ['unreachable --hsm 1'] },
  'sync-user': {},
  'tokens-and-mfa': {},
}

const FLEET = {
  version: 1,
  families: [
    {
      name: 'payments',
      users: [
        { type: 'CO', name: 'admin', password: ADMIN },
        { type: 'CU', name: 'app_a', password: OLD },
      ],
      clusters: [{ region: 'us-east-1', hsmType: 'hsm1.medium', hsms: 2 }],
    },
  ],
}

const ANY_PROMPT = new RegExp(`(?:^|\n)(?:${RECORDED_PROMPT})$`)

/**
 * The recordings that the simulated CMU doesn't imitate. It loads no key, lists users without pages,
 * and differs in harmless details of tokens and MFA.
 */
const NOT_IMITATED = [
  'mfa-global-mode',
  'mfa-server-mode',
  'quorum-expired-token',
  'quorum-global-mode',
  'quorum-server-mode',
  'refused-page-and-logout',
  'start-key-unreadable',
]

test("each recording has a scene, unless the simulator doesn't imitate it", () => {
  expect(RECORDINGS.filter((name) => !(name in SCENES))).toEqual(NOT_IMITATED)
})

test.each(
  Object.entries(SCENES),
)('the simulated CMU prints the recording %s', async (name, scene) => {
  const recording = readRecording(name)
  await using sim = await simulate({ ...FLEET, behaviour: scene.behaviour ?? {} })
  const serverCount = recording.banner.match(/^Ignoring E2E/gm)?.length
  const hsms = (await sim.state()).hsms.slice(0, serverCount)
  function addFault(fault = '') {
    return sim.fault(
      ...fault.replace(/(?<=--hsm )\d/, (id) => `${hsms[Number(id)]?.hsmId}`).split(' '),
    )
  }
  for (const fault of scene.before ?? []) await addFault(fault)
  const config = await writeCmuConfig(
    sim.dir,
    hsms.map(({ eniIp }) => eniIp),
    (entry) => ({ ...entry, e2e_encryption: { owner_cert_path: '/missing/customerCA.crt' } }),
  )

  const [faults, passwords] = [[...(scene.faults ?? [])], [...(scene.passwords ?? [])]]
  const session = await fastForward(async () => {
    const started = new TerminalSession(sim.ready.managementUtility, [config], {}, sim.dir)
    await Promise.race([started.expect(ANY_PROMPT), started.ended])
    return started
  })
  for (const { prompt, hasNote, typed } of recording.turns) {
    if (hasNote) await addFault(faults.shift())
    const line = prompt.includes('password') ? (passwords.shift() ?? ADMIN) : typed
    await Promise.race([session.run(line, ANY_PROMPT), session.ended])
  }
  if (recording.exitCode === null) await session.kill()
  else expect(await session.ended).toBe(recording.exitCode)

  const expected = scene.lacks ? recording.text.replace(scene.lacks, '') : recording.text
  expect(normalize(session.transcript)).toEqual(normalize(expected))
})

/** Returns a text's lines without their spacing, ports and HSM IDs. Addresses become numbers. */
function normalize(text: string): string[] {
  const ADDRESS = /\d+\.\d+\.\d+\.\d+/g
  const addresses = [...new Set(text.match(ADDRESS))]
  return text
    .replace(ADDRESS, (address) => `ADDRESS-${addresses.indexOf(address)}`)
    .replace(/port \d+/g, 'PORT')
    .replace(/\bhsm-\w+/g, 'HSM')
    .split('\n')
    .map((line) => line.trim().replace(/\s+/g, ' '))
    .filter((line) => line !== '')
}
