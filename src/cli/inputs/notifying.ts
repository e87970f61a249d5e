import { type Notifying, parseNotifyForm, refusePlainHttp } from '../../notifications/notify-form.js'
import { parseSecretForm } from '../../secrets/secret-form.js'
import type { SomeFlagValues } from '../options/flags.js'

/** @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`, `LITERAL_SECRET` (exit 2) */
export const readNotifying = (flags: SomeFlagValues<'NOTIFICATIONS'>): Notifying => {
  // An empty value turns off the family's notifications.
  const forms = (flags.notify ?? []).filter((text) => text !== '').map(parseNotifyForm)
  const secret = flags['notify-secret']
  for (const form of forms) {
    if (form.kind === 'webhook' && form.url instanceof URL) refusePlainHttp(form.url)
  }
  return { forms, key: secret === undefined ? null : parseSecretForm(secret, '--notify-secret') }
}
