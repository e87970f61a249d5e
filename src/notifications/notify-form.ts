import { parseResource } from '../aws/access.js'
import { LockstepError } from '../common/errors.js'
import { readSecretForm, type SecretForm } from '../secrets/secret-form.js'

/** A receiver of notifications. */
export type NotifyForm =
  | { readonly kind: 'sns'; readonly arn: string }
  /** The URL may be a secret, so messages use `name`. */
  | { readonly kind: 'webhook'; readonly name: string; readonly url: URL | SecretForm }
  | { readonly kind: 'command'; readonly command: string }

export interface Notifying {
  readonly forms: readonly NotifyForm[]
  /** Signs what webhooks get. */
  readonly key: SecretForm | null
}

/** Source: Amazon SNS API, `CreateTopic`. */
const TOPIC = /^arn:aws[\w-]*:sns:[a-z\d-]+:\d{12}:[\w-]{1,256}(\.fifo)?(\?profile=.+)?$/
const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/

const MALFORMED = { code: 'NOTIFY_MALFORMED', setting: 'notify' } as const

/**
 * Reads `sns:ARN`, `webhook:URL`, `webhook:SECRET` or `command:CMD`.
 * @throws {LockstepError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`
 */
export const parseNotifyForm = (text: string): NotifyForm => {
  const [, kind = text, rest = ''] = /^([^:]*):(.*)$/s.exec(text) ?? []
  if (kind === 'webhook') return webhookForm(rest)
  if (kind === 'command' && rest.trim() !== '') return { kind, command: rest }
  if (kind === 'sns' && TOPIC.test(rest)) return { kind, arn: rest }
  if (kind === 'sns') throw new LockstepError({ ...MALFORMED, reason: 'topic' })
  throw new LockstepError({ ...MALFORMED, reason: /^https?$/.test(kind) ? 'bare-url' : 'form' })
}

const webhookForm = (text: string): NotifyForm => {
  const form = readSecretForm(text)
  if (form !== null) return { kind: 'webhook', name: `webhook:${text}`, url: form }
  const url = parseWebhookUrl(text)
  return { kind: 'webhook', name: `webhook:${url.origin}`, url }
}

/** @throws {LockstepError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`, with only the URL's origin */
export const parseWebhookUrl = (text: string): URL => {
  if (!/^https?:/i.test(text) || !URL.canParse(text)) {
    throw new LockstepError({ ...MALFORMED, reason: 'url' })
  }
  const url = new URL(text)
  const { origin } = url
  if (url.username !== '' || url.password !== '') {
    throw new LockstepError({ ...MALFORMED, reason: 'credentials', origin })
  }
  if (url.protocol === 'https:' || LOOPBACK.test(url.hostname)) return url
  throw new LockstepError({ code: 'NOTIFY_WITHOUT_TLS', setting: 'notify', origin })
}

/** Whether there are receivers, and all of them are lost with this Region. */
export const notifiesOnlyIn = (forms: readonly NotifyForm[], region: string | undefined): boolean =>
  forms.length > 0 &&
  forms.every((form) => form.kind === 'sns' && parseResource(form.arn).region === region)
