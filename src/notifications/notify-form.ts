import { usageError } from '../common/errors.js'
import { hideRest } from '../common/text.js'
import { parseSecretForm, readSecretForm, type SecretForm } from '../secrets/secret-form.js'

/** One value of `--notify`. */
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

const USE_URL = 'Use webhook:https://HOST/PATH. If the URL is a secret, use webhook:env:NAME.'

const malformed = (message: string, advice: string) =>
  usageError('NOTIFY_MALFORMED', message, [advice])

/** @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`, `LITERAL_SECRET` */
export const readNotifying = (flags: {
  readonly notify?: readonly string[] | undefined
  readonly 'notify-secret'?: string | undefined
}): Notifying => {
  const { notify = [], 'notify-secret': secret } = flags
  // An empty value turns off the family's notifications.
  const forms = notify.filter((text) => text !== '').map(parseNotifyForm)
  return { forms, key: secret === undefined ? null : parseSecretForm(secret, '--notify-secret') }
}

/** @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS` */
export const parseNotifyForm = (text: string): NotifyForm => {
  const [, kind = text, rest = ''] = /^([^:]*):(.*)$/s.exec(text) ?? []
  if (kind === 'webhook') return webhookForm(rest)
  if (kind === 'command' && rest.trim() !== '') return { kind, command: rest }
  if (kind === 'sns' && TOPIC.test(rest)) return { kind, arn: rest }
  if (kind === 'sns') {
    const example = 'sns:arn:aws:sns:eu-west-1:111122223333:hsm-rotations'
    throw malformed(
      `--notify "${hideRest(text)}" doesn't name a topic's ARN`,
      `Use the form ${example}.`,
    )
  }
  if (/^https?$/.test(kind)) throw malformed('--notify needs "webhook:" before a URL', USE_URL)
  throw malformed(
    `--notify "${hideRest(text)}" isn't a receiver`,
    'Use sns:ARN, webhook:URL or command:CMD.',
  )
}

const webhookForm = (text: string): NotifyForm => {
  const form = readSecretForm(text)
  if (form !== null) return { kind: 'webhook', name: `webhook:${text}`, url: form }
  const url = parseWebhookUrl(text)
  return { kind: 'webhook', name: `webhook:${url.origin}`, url }
}

/**
 * @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`; they show only the URL's origin
 */
export const parseWebhookUrl = (text: string): URL => {
  if (!/^https?:/i.test(text) || !URL.canParse(text))
    throw malformed("a webhook of --notify isn't a URL", USE_URL)
  const url = new URL(text)
  if (url.username !== '' || url.password !== '') {
    const advice = 'Remove it. To authenticate messages, use --notify-secret.'
    throw malformed(`the webhook ${url.origin} has a user name or password in its URL`, advice)
  }
  if (url.protocol === 'https:' || LOOPBACK.test(url.hostname)) return url
  throw usageError('NOTIFY_WITHOUT_TLS', `the webhook ${url.origin} doesn't use TLS`, [
    'Use its https:// URL.',
  ])
}
