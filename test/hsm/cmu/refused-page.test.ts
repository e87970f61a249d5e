// The simulated CMU has no pages of users, so this plays the real one's reply to the driver.
import { expect, jest, test } from '@jest/globals'
import type { startInTerminal } from '../../../src/hsm/pty/terminal.js'
import type { Turn } from '../../../src/hsm/pty/terminal-driver.js'
import { readRecording } from '../../harness/cmu-recordings.js'
import { inTerminal } from '../../harness/in-process-utilities.js'
import { failureOf, idsOf, startFleet } from '../fleet.js'
import { recordingTerminal, replayingTerminal } from '../replaying.js'

const start = jest.fn<typeof startInTerminal>()
jest.unstable_mockModule('../../../src/hsm/pty/terminal.js', () => ({ startInTerminal: start }))

test('the table after "listUser failed" is no listing, and the error has CMU\'s reason', async () => {
  const { a, open } = await startFleet('cmu')
  const turns: Turn[] = []
  start.mockImplementation((path, { args }) => recordingTerminal(inTerminal(path, args, {}), turns))
  await open([a])

  // The simulated CMU's dialog up to its first command continues with the recorded reply.
  const reply = readRecording('refused-page-and-logout').turns[0]?.reply ?? ''
  const printed = `listUsers\n${reply.replace('10.0.0.11', `${a.hsms[0]?.eniIp}`)}aws-cloudhsm>`
  const connecting = turns.map((turn) => ({ ...turn, typed: turn.typed ?? 'listUsers\r' }))
  start.mockImplementation(() => replayingTerminal([...connecting, { printed, typed: 'quit\r' }]))

  expect(await failureOf((await open([a])).listUsers(a))).toMatchObject({
    kind: 'disconnected',
    where: { hsmIds: idsOf(a) },
    message: expect.stringContaining('listUser failed: HSM Error: Operation Failed.'),
  })
})
