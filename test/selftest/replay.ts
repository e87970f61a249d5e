// Runs the selftest's tests of HSMs again, with a report's transcript in place of AWS's utility.
import { EventEmitter } from 'node:events'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, jest } from '@jest/globals'
import nodePty, { type IPty } from '@lydell/node-pty'
import { parse } from 'yaml'
import { withInterruptGuard } from '../../src/core/io/interrupt-guard.js'
import { generatePassword } from '../../src/core/model/password.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { LockstepCommand } from '../../src/core/steps/command.js'
import { DEFAULT_CA_FILE } from '../../src/hsm/client-config/certificates.js'
import { Dialog } from '../../src/hsm/common/dialog.js'
import { openClient } from '../../src/hsm/open-client.js'
import { HIDDEN_INPUT } from '../../src/hsm/pty/terminal-driver.js'
import { runTest } from '../../src/selftest/assumption.js'
import { HSM_ASSUMPTIONS } from '../../src/selftest/hsm-assumptions.js'
import {
  HsmTestbed,
  type TestbedDependencies,
  type TestClusters,
} from '../../src/selftest/hsm-testbed.js'
import { REHEARSALS } from '../../src/selftest/rehearsals.js'
import type { RecordedTest, SelftestReport } from '../../src/selftest/report.js'
import { RecordingIo } from '../harness/io.js'
import { tempFolders } from '../harness/temp-folder.js'

const newFolder = tempFolders()

type Listing = RecordedTest['listings'][number]
type Session = RecordedTest['sessions'][number]

/** Parses the YAML that `selftest --out` has written, without validating it. */
export function parseReport(text: string): SelftestReport {
  return parse(text, { maxAliasCount: -1 })
}

/**
 * Checks that each recorded test has the outcome that the report lists. The outcome is `diverged`
 * if lockstep types something that the transcript has no answer to.
 */
export async function expectReplay(report: SelftestReport): Promise<void> {
  const { utility } = report
  using recorded = new RecordedUtility()
  const io = withInterruptGuard(new RecordingIo())
  const clientConfig = join(await newFolder(), 'client.cfg')
  let listing = report.transcript[0]?.listings[0]
  writeHostConfig(clientConfig, listing)
  const client = await openClientFor(utility, clientConfig, () => withOneAddress(listing))

  expect(report.transcript).not.toEqual([])
  for (const { id, prefix, admin, listings, sessions } of report.transcript) {
    const [outcome] =
      Object.entries(report.tests).find(([, ids]) => ids.split(' ').includes(id)) ?? []
    // A rehearsal also needs Secrets Manager, and its sessions run in no fixed order.
    if (outcome === 'skipped' || REHEARSALS[utility].some((test) => test.id === id)) continue
    const assumption = HSM_ASSUMPTIONS[utility].find((candidate) => candidate.id === id)
    if (assumption === undefined) throw new Error(`The selftest has no test ${id}.`)
    const unread = [...listings]
    const dependencies: TestbedDependencies = {
      client,
      isCutOff: async () => true,
      io,
      readAdmin: async () => ({ user: { type: 'CO', name: admin }, password: generatePassword() }),
      async readClusters() {
        listing = unread.shift() ?? listing
        return withOneAddress(listing)
      },
      async askPerson({ command }) {
        if (command instanceof LockstepCommand) writeHostConfig(clientConfig, listing)
        return true
      },
    }
    recorded.load(sessions)
    const testbed = new HsmTestbed(dependencies, await dependencies.readClusters(), prefix)
    const { testOutcome } = await runTest(assumption, testbed, io)
    const replayResult = recorded.unexpectedInput
      ? { ...testOutcome, outcome: 'diverged', typed: recorded.unexpectedInput }
      : testOutcome
    if (replayResult.outcome !== outcome)
      throw new Error(
        `The report has ${id} as ${outcome}, but the replay gave ${JSON.stringify(replayResult)}`,
      )
  }
}

/** Writes a client config that lists these clusters, which a CLI without `--config` needs. */
function writeHostConfig(clientConfig: string, listing: Listing | undefined): void {
  const clusters = listing?.map(({ clusterId, hsms }) => ({
    type: 'hsm1',
    cluster: {
      cluster_id: clusterId,
      hsm_ca_file: DEFAULT_CA_FILE,
      servers: hsms.map(({ eniIp }) => ({ hostname: eniIp, port: 2223, enable: true })),
    },
  }))
  writeFileSync(clientConfig, JSON.stringify({ clusters }))
}

function openClientFor(
  utility: UtilityName,
  clientConfig: string,
  listedClusters: () => TestClusters,
) {
  return openClient({
    utility,
    utilityPath: '/bin/false',
    clientConfig: utility === 'cmu' ? undefined : clientConfig,
    // A transcript answers at once, so only a prompt that lockstep doesn't know takes this long.
    responseTimeoutMs: 20_000,
    io: new RecordingIo(),
    listedClusters,
  })
}

/**
 * Returns the clusters without their HSMs' second address. To choose between an HSM's two
 * addresses, lockstep would connect to them.
 */
function withOneAddress(listing: Listing = []): TestClusters {
  return listing.map((cluster) => ({
    ...cluster,
    hsms: cluster.hsms.map((hsm) => ({ ...hsm, eniIpV6: null })),
  })) as unknown as TestClusters
}

/**
 * Plays recorded sessions in place of every program that lockstep starts in a terminal, until it's
 * disposed of.
 */
class RecordedUtility {
  /** The first input since `load` that the transcript doesn't have. */
  unexpectedInput: string | null = null
  #sessions: Session[] = []
  readonly #terminals: EventEmitter[] = []
  readonly #spies = [
    jest.spyOn(nodePty, 'spawn').mockImplementation(() => this.#start()),
    jest.spyOn(process, 'kill').mockImplementation((pid) => {
      this.#terminals[Math.abs(pid) - 1]?.emit('exit', { exitCode: 137 })
      return true
    }),
    // The report's addresses lead nowhere.
    jest.spyOn(Dialog.prototype, 'findUnreachable').mockResolvedValue(null),
  ]

  load(sessions: readonly Session[]): void {
    this.#sessions = [...sessions]
    this.unexpectedInput = null
  }

  [Symbol.dispose](): void {
    for (const spy of this.#spies) spy.mockRestore()
  }

  #start(): IPty {
    const session = this.#sessions.shift()
    if (session === undefined) this.unexpectedInput ??= '(another start of the utility)'
    const turns = [...(session?.turns ?? [])]
    const events = new EventEmitter()
    function print(): void {
      events.emit('data', turns[0]?.printed ?? '')
      if (turns.length <= 1) events.emit('exit', { exitCode: session?.exitCode ?? 1 })
    }
    setImmediate(print)
    const write = (text: string) => {
      const typed = turns.shift()?.typed
      if (typed !== HIDDEN_INPUT && text !== `${typed}\r`) {
        this.unexpectedInput ??= text
        turns.length = 0
      }
      setImmediate(print)
    }
    return {
      pid: this.#terminals.push(events),
      // lockstep closes a terminal's descriptor for later programs, so any number above 2 will do.
      fd: 9,
      write,
      onData: (listener: () => void) => events.on('data', listener),
      onExit: (listener: () => void) => events.once('exit', listener),
    } as unknown as IPty
  }
}
