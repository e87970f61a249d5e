import { expect, test } from '@jest/globals'
import { Outbox } from '../../src/notifications/outbox.js'
import { type Notification, type Receiver, Undelivered } from '../../src/notifications/receiver.js'
import { wordingInto } from '../helpers/errors.js'

const message = (event: string) => ({ event }) as unknown as Notification

/** @param receive what the receiver does with a message */
const outboxFor = (receive: (event: string) => Promise<void>) => {
  const notes: string[] = []
  const receiver: Receiver = {
    name: 'hook',
    check: async () => {},
    send: ({ event }) => receive(event),
    close: () => {},
  }
  return { outbox: new Outbox(receiver, wordingInto(notes)), notes }
}

test('notifications arrive in order even if the first one is slow', async () => {
  const received: string[] = []
  const { outbox, notes } = outboxFor(async (event) => {
    if (event === 'started') await new Promise((resolve) => setImmediate(resolve))
    received.push(event)
  })
  for (const event of ['started', 'paused', 'resumed']) outbox.add(message(event))
  await outbox.end()
  expect([received, notes]).toEqual([['started', 'paused', 'resumed'], []])
})

test('a refused notification does not block later ones, and is named at the end', async () => {
  const received: string[] = []
  const { outbox, notes } = outboxFor(async (event) => {
    if (event === 'started')
      throw new Undelivered(
        { code: 'NOTIFY_FAILED', reason: 'status', status: 400 },
        { isFinal: true },
      )
    received.push(event)
  })
  for (const event of ['started', 'completed']) outbox.add(message(event))
  await outbox.end()
  expect(received).toEqual(['completed'])
  expect(notes).toEqual(["hook didn't confirm these notifications: started (it answered HTTP 400)"])
})

test.each([
  [1, []],
  [2, [expect.stringContaining('confirm these notifications: completed')]],
])('the last notification gets one more attempt if %i connections break', async (breaks, lost) => {
  let attempts = 0
  const { outbox, notes } = outboxFor(async () => {
    if (++attempts <= breaks) throw Object.assign(new Error('reset'), { code: 'ECONNRESET' })
  })
  outbox.add(message('completed'))
  await outbox.end()
  expect([attempts, notes]).toEqual([2, lost])
})

test('closing an outbox names the notification that is still being sent', () => {
  const { outbox, notes } = outboxFor(() => new Promise(() => {}))
  outbox.add(message('paused'))
  outbox.close()
  expect(notes).toEqual([expect.stringContaining('confirm these notifications: paused')])
})
