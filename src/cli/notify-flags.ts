import { Flags } from '@oclif/core'
import { type Notifying, parseNotifyForm, refusePlainHttp } from '../domain/notification/notify-form.js'
import { parseSecretForm } from '../domain/secret-form.js'
import { repeatable } from './flags.js'

/** Who is told of a run while nobody watches it. */
export const notifyFlags = {
  notify: Flags.string({
    description:
      'Who is told of start, pause, approvals to give, rollback, debt, end and failure: sns:ARN, webhook:URL or command:CMD. May be given several times; nothing waits for them.',
    helpValue: 'TARGET',
    ...repeatable,
  }),
  'notify-secret': Flags.string({
    description: 'Key by which webhooks can check who sent a message.',
    helpValue: 'SECRET',
  }),
}

/** Those flags as oclif hands them over. */
export interface NotifyFlagValues {
  readonly notify?: readonly string[] | undefined
  readonly 'notify-secret'?: string | undefined
}

/** @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`, `LITERAL_SECRET` (exit 2) */
export const readNotifying = (flags: NotifyFlagValues): Notifying => {
  // An empty one tells nobody, also where a journal or a family names some.
  const forms = (flags.notify ?? []).filter((text) => text !== '').map(parseNotifyForm)
  const secret = flags['notify-secret']
  for (const form of forms) {
    if (form.kind === 'webhook' && form.url instanceof URL) refusePlainHttp(form.url)
  }
  return { forms, key: secret === undefined ? null : parseSecretForm(secret, '--notify-secret') }
}
