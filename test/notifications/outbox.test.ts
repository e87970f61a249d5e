import { expect, test } from '@jest/globals'
import { Outbox } from '../../src/notifications/outbox.js'
import { type Notification, type Receiver, Undelivered } from '../../src/notifications/receiver.js'

const message = (event: string) => ({ event }) as unknown as Notification

/** @param take what the target does with a message */
const outboxFor = (take: (event: string) => Promise<void>) => {
  const said: string[] = []
  const target: Receiver = {
    name: 'hook',
    check: async () => {},
    send: ({ event }) => take(event),
    close: () => {},
  }
  return { outbox: new Outbox(target, (text) => said.push(text)), said }
}

test('messages arrive one after the other, also where the first one takes its time', async () => {
  const taken: string[] = []
  const { outbox, said } = outboxFor(async (event) => {
    if (event === 'started') await new Promise((resolve) => setImmediate(resolve))
    taken.push(event)
  })
  for (const event of ['started', 'paused', 'resumed']) outbox.add(message(event))
  await outbox.end()
  expect([taken, said]).toEqual([['started', 'paused', 'resumed'], []])
})

test('one that is refused for good keeps none behind it, and is named at the end', async () => {
  const taken: string[] = []
  const { outbox, said } = outboxFor(async (event) => {
    if (event === 'started') throw new Undelivered('it answers HTTP 400', { isFinal: true })
    taken.push(event)
  })
  for (const event of ['started', 'completed']) outbox.add(message(event))
  await outbox.end()
  expect(taken).toEqual(['completed'])
  expect(said).toEqual(['--notify hook did not confirm: started (it answers HTTP 400)'])
})

test('closing an outbox names the notification that is still being sent', () => {
  const { outbox, said } = outboxFor(() => new Promise(() => {}))
  outbox.add(message('paused'))
  outbox.close()
  expect(said).toEqual([expect.stringContaining('did not confirm: paused')])
})
