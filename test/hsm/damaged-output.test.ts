import { describe, expect, jest, test } from '@jest/globals'
import fc from 'fast-check'
import { LockstepError } from '../../src/core/errors/errors.js'
import { systemClock } from '../../src/core/io/clock.js'
import type { UtilityName } from '../../src/core/model/utility.js'
import { HsmFailure, type UtilityResult } from '../../src/hsm/api/hsm-client.js'
import { Transcript } from '../../src/hsm/api/transcript.js'
import type { startInTerminal } from '../../src/hsm/pty/terminal.js'
import type { Turn } from '../../src/hsm/pty/terminal-driver.js'
import { inTerminal } from '../harness/in-process-utilities.js'
import { TEST_ALL } from '../harness/test-all.js'
import { ADMIN, ADMIN_PASSWORD, APP, NEW, OLD, SEND, startFleet } from './fleet.js'
import { recordingTerminal, replayingTerminal } from './replaying.js'

const start = jest.fn<typeof startInTerminal>()
jest.unstable_mockModule('../../src/hsm/pty/terminal.js', () => ({ startInTerminal: start }))

// The pauses before a restart take no time.
jest.spyOn(systemClock, 'wait').mockResolvedValue()

const EXPECTED_KINDS = ['refused', 'done', 'failed', 'done']
const LOG_LINE =
  '2026-11-29T02:31:02.150Z INFO  [793] ThreadId(5) [cloudhsm_provider::hsm1] Retrying > \r\n'

/** Records a failed login, a login, a refused change and a change. */
async function record(utility: UtilityName) {
  start.mockImplementation((path, { args }) => recordingTerminal(inTerminal(path, args, {}), []))
  const transcript = new Transcript()
  const { b, client } = await startFleet(utility, { transcript })
  // The first session and the first login start the program more than once.
  await (await client.open([b], new AbortController().signal)).close()
  await client.requirePasswordPrompt?.(b, new AbortController().signal)
  const run = async () => {
    const answers: UtilityResult[] = []
    let failure: Error | null = null
    try {
      const session = await client.open([b], new AbortController().signal)
      try {
        answers.push(await session.login(b, ADMIN, OLD, SEND))
        answers.push(await session.login(b, ADMIN, ADMIN_PASSWORD, SEND))
        answers.push(await session.setPassword(b, { type: 'CU', name: 'missing' }, NEW, SEND))
        answers.push(await session.setPassword(b, APP, NEW, SEND))
      } finally {
        await session.close()
      }
    } catch (error) {
      if (!(error instanceof LockstepError)) throw error
      failure = error
    }
    return { answers, kinds: answers.map(({ kind }) => kind), failure }
  }
  const turns: Turn[] = []
  start.mockImplementation((path, { args }) => recordingTerminal(inTerminal(path, args, {}), turns))
  expect((await run()).kinds).toEqual(EXPECTED_KINDS)
  const replay = (...args: Parameters<typeof replayingTerminal>) => {
    start.mockImplementation(() => replayingTerminal(...args))
    return run()
  }
  return { turns: turns as readonly Turn[], replay, transcript }
}

/** Returns the turns before `index`, and then a last one in which the utility prints this text. */
function endingWith(turns: readonly Turn[], index: number, printed: string): Turn[] {
  return [...turns.slice(0, index), { printed, typed: null }]
}

describe.each(['cloudhsm-cli', 'cmu'] as const)('%s', (utility) => {
  test('output that arrives one character at a time yields the same answers', async () => {
    const { turns, replay } = await record(utility)
    expect((await replay(turns, (text) => [...text])).kinds).toEqual(EXPECTED_KINDS)
  })

  test('a utility that dies in any output yields only the answers that were complete', async () => {
    const { turns, replay } = await record(utility)
    for (const [index, { printed }] of turns.slice(0, -1).entries()) {
      for (const length of [0, Math.floor(printed.length / 2), printed.trimEnd().length - 1]) {
        const { kinds, failure } = await replay(endingWith(turns, index, printed.slice(0, length)))
        // Before its first prompt, the program may be blamed in place of an HSM.
        expect(failure).toBeInstanceOf(index === 0 ? Error : HsmFailure)
        expect(kinds).toEqual(EXPECTED_KINDS.slice(0, kinds.length))
      }
    }
  })

  test('a changed, added or lost character never turns a refusal into a success', async () => {
    const { turns, replay } = await record(utility)
    const refusals = turns.filter(({ printed }) => /failed:|"error_code": 1/.test(printed))
    expect(refusals).toHaveLength(2)
    const put = fc.constantFrom('', '0', '"', '}', '\n', '\u0007')
    const damage = fc.record({
      turn: fc.constantFrom(...refusals),
      at: fc.nat(),
      take: fc.nat(1),
      put,
    })
    const property = fc.asyncProperty(damage, async ({ turn, at, take, put }) => {
      // The prompt stays intact, so that no run waits for a timeout.
      const end = turn.printed.lastIndexOf('\n') - 1
      const from = at % end
      const printed = turn.printed.slice(0, from) + put + turn.printed.slice(from + take)
      const { kinds } = await replay(
        turns.map((original) => (original === turn ? { ...turn, printed } : original)),
      )
      const [wrongPasswordLogin, , missingUserChange] = kinds
      expect(wrongPasswordLogin).not.toBe('done')
      expect(missingUserChange).not.toBe('done')
    })
    await fc.assert(property, { seed: 29, numRuns: TEST_ALL ? 60 : 5 })
  })

  test('a password that the utility echoes is in no answer, failure or transcript', async () => {
    const { turns, replay, transcript } = await record(utility)
    const password = OLD.reveal()
    const index = turns.findIndex(({ typed }) => typed === `${password}\r`) + 1
    const echoed = (turn: Turn) => ({
      ...turn,
      printed: turn.printed.replace(/failed/, `failed for ${password}`),
    })
    const inAnswer = await replay(turns.map((turn, at) => (at === index ? echoed(turn) : turn)))
    expect(inAnswer.answers[0]).toMatchObject({
      text: expect.stringContaining('failed for [secret]'),
    })
    for (const printed of [password.slice(0, 5), `\r\nError: ${password.slice(1)}\r\n`]) {
      const { failure } = await replay(endingWith(turns, index, printed))
      expect(`${failure?.message}${transcript.format('test')}`).not.toMatch(/EST-/)
    }
  })

  test("a second question for the password isn't answered", async () => {
    const { turns, replay } = await record(utility)
    const index = turns.findIndex(({ typed }) => typed === `${OLD.reveal()}\r`)
    const asksAgain = { printed: '\r\nEnter password:', typed: `${OLD.reveal()}\r` }
    expect((await replay(turns.toSpliced(index + 1, 0, asksAgain))).failure).toMatchObject({
      kind: 'not-understood',
    })
  })
})

test("cloudhsm-cli's log lines after every character change no answer", async () => {
  const { turns, replay } = await record('cloudhsm-cli')
  const noisy = (text: string) => [
    text.replace(/\r\n|./gs, (character) => `${character}${LOG_LINE}`),
  ]
  expect((await replay(turns, noisy)).kinds).toEqual(EXPECTED_KINDS)
})
