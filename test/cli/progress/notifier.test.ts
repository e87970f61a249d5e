import { expect, test } from '@jest/globals'
import { documentOf } from '../../../src/cli/advice/advise.js'
import { exitCodeOfRotation } from '../../../src/cli/advice/exit-code.js'
import { Notifier } from '../../../src/cli/progress/notifier.js'
import type { Notification } from '../../../src/notifications/receiver.js'
import type { RotationEvent } from '../../../src/rotation/journal/events.js'
import { lineOf } from '../../helpers/command-line.js'
import {
  begun,
  finished,
  run,
  SIGNING_REQUEST,
  stopped,
  summaryAfter,
} from '../../helpers/events.js'

const notificationsOf = (...events: RotationEvent[]): Notification[] => {
  const sent: Notification[] = []
  const line = lineOf('rotate start')
  const notifier = new Notifier(line, (notification) => sent.push(notification), {
    isDue: false,
    isSimulator: false,
  })
  const summary = summaryAfter(events, (entry, state) => notifier.onEvent(entry, state))
  notifier.end(documentOf(summary, line), exitCodeOfRotation(summary))
  return sent
}

test.each<[string, RotationEvent[], string[]]>([
  [
    'completes',
    [...begun(), ...begun().slice(2), finished('completed'), stopped()],
    ['started', 'completed'],
  ],
  [
    'completes, but whose hook fails,',
    [
      ...begun(),
      finished('completed'),
      stopped({ code: 'HOOK_FAILED', hook: 'after-change', detail: 'failed' }),
    ],
    ['started', 'completed-with-issues'],
  ],
  ['has no terminal to ask on', [run(), stopped({ code: 'CONFIRMATION_REQUIRED' })], ['refused']],
  ['is declined', [run(), stopped({ code: 'DECLINED' })], []],
  ['finds the rotation finished', [run(), finished('completed'), stopped()], []],
])('a run that %s sends the notifications for that outcome', (_, events, expected) => {
  expect(notificationsOf(...events).map(({ event }) => event)).toEqual(expected)
})

test('a pause is sent as the document without hsmUsers, with the next command in its text', () => {
  const [, paused] = notificationsOf(...begun(), stopped({ code: 'INTERRUPTED' }))
  expect(paused).toMatchObject({
    event: 'paused',
    rotationId: 'r-1',
    exitCode: 4,
    error: { code: 'INTERRUPTED' },
  })
  expect(paused).not.toHaveProperty('hsmUsers')
  expect(paused?.text).toMatch(
    /: Paused: interrupted .*\. Continue: lockstep rotate resume payments$/,
  )
})

test('a signing request is sent with its folder, but without its code', () => {
  const [, request] = notificationsOf(...begun(), SIGNING_REQUEST)
  expect(request).toMatchObject({
    event: 'approval-needed',
    signingRequest: { folders: ['/stick/1'] },
  })
  expect(JSON.stringify(request)).not.toContain('K7Q2')
})

test('a pause after --before-change says that applications are still down', () => {
  const hook = { type: 'hook', hook: 'before-change', error: null } as const
  const [, paused] = notificationsOf(...begun(), hook, stopped({ code: 'INTERRUPTED' }))
  expect(paused?.text).toContain('still down. Continue: ')
})
