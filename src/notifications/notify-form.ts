import { usageError } from '../common/errors.js'
import { parseSecretForm, type SecretForm } from '../secrets/secret-form.js'

/** Who is told of a run, as `--notify` names it. */
export type NotifyForm =
  | { readonly kind: 'sns'; readonly arn: string }
  /** An address that is a secret itself is named by a SECRET that holds it; `name` is what messages call it. */
  | { readonly kind: 'webhook'; readonly name: string; readonly url: URL | SecretForm }
  /** For `/bin/sh -c`. */
  | { readonly kind: 'command'; readonly command: string }

/** Who is to be told, and how. */
export interface Notifying {
  readonly forms: readonly NotifyForm[]
  /** Signs what webhooks get. */
  readonly key: SecretForm | null
}

const EXAMPLES = [
  '--notify sns:arn:aws:sns:eu-west-1:111122223333:hsm-rotations',
  '--notify webhook:https://example.com/hook',
  '--notify webhook:env:HOOK_URL   where the address is a secret itself',
  "--notify 'command:/path/to/program'",
]

/** Source: Amazon SNS API, `CreateTopic`. */
const TOPIC = /^arn:aws[\w-]*:sns:[a-z\d-]+:\d{12}:[\w-]{1,256}(\.fifo)?$/

/**
 * Reads `sns:ARN`, `webhook:URL` or `command:CMD`.
 * @throws {OperatorError} `NOTIFY_MALFORMED` (exit 2)
 */
export const parseNotifyForm = (text: string): NotifyForm => {
  const at = text.indexOf(':')
  const rest = text.slice(at + 1)
  switch (text.slice(0, Math.max(at, 0))) {
    case 'sns':
      if (TOPIC.test(rest)) return { kind: 'sns', arn: rest }
      throw malformed(text, 'does not name the ARN of a topic')
    case 'webhook':
      return webhookForm(rest)
    case 'command':
      if (rest.trim() !== '') return { kind: 'command', command: rest }
      throw malformed(text, 'names no command')
    case 'http':
    case 'https':
      throw usageError('NOTIFY_MALFORMED', '--notify wants webhook: before an address', EXAMPLES.slice(1, 3))
    default:
      // A slip in front of an address that may hold a secret.
      throw malformed(at < 0 ? text : `${text.slice(0, at)}:…`, "isn't sns:ARN, webhook:URL or command:CMD")
  }
}

/** What is neither may be an address without its beginning, or a secret: it is not repeated. */
const webhookForm = (text: string): NotifyForm => {
  if (/^https?:/i.test(text)) {
    const url = parseHookUrl(text)
    return { kind: 'webhook', name: `webhook:${url.origin}`, url }
  }
  try {
    return { kind: 'webhook', name: `webhook:${text}`, url: parseSecretForm(text, '--notify') }
  } catch {
    throw usageError(
      'NOTIFY_MALFORMED',
      '--notify webhook: wants an address that begins with https://, or a SECRET that holds it',
      EXAMPLES.slice(1, 3),
    )
  }
}

/**
 * The address of a webhook. It is not repeated in the error: it may hold a secret.
 * @throws {OperatorError} `NOTIFY_MALFORMED` (exit 2)
 */
export const parseHookUrl = (text: string): URL => {
  const url = URL.canParse(text.trim()) ? new URL(text.trim()) : null
  if (url === null || !/^https?:$/.test(url.protocol)) {
    throw usageError('NOTIFY_MALFORMED', 'the address of a --notify webhook: is no URL', EXAMPLES.slice(1, 3))
  }
  if (url.username === '' && url.password === '') return url
  throw usageError('NOTIFY_MALFORMED', `--notify webhook:${url.origin} has a user name or a password in it`, [
    '--notify-secret SECRET   signs each message instead',
    '--notify webhook:env:HOOK_URL   keeps a token that is part of the address out of the command line',
  ])
}

/** Whether a value of `--notify` has a URL in it. Any URL may be a secret, as those of chat services are. */
export const isLiteralWebhook = (text: string): boolean => /^webhook:https?:/i.test(text)

const LOOPBACK = /^(localhost|127(\.\d+){3}|\[::1\])$/

/**
 * Others can read and change what goes to another machine without TLS.
 * @throws {OperatorError} `NOTIFY_WITHOUT_TLS` (exit 2)
 */
export const refusePlainHttp = ({ protocol, origin, hostname }: URL): void => {
  if (protocol === 'https:' || LOOPBACK.test(hostname)) return
  throw usageError('NOTIFY_WITHOUT_TLS', `--notify webhook:${origin} goes to another machine without TLS`, [
    'give its address with https://',
  ])
}

const malformed = (text: string, why: string) => usageError('NOTIFY_MALFORMED', `--notify "${text}" ${why}`, EXAMPLES)

/** @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`, `LITERAL_SECRET` (exit 2) */
export const readNotifying = (flags: {
  readonly notify?: readonly string[] | undefined
  readonly 'notify-secret'?: string | undefined
}): Notifying => {
  // An empty value turns off the family's notifications.
  const forms = (flags.notify ?? []).filter((text) => text !== '').map(parseNotifyForm)
  const secret = flags['notify-secret']
  for (const form of forms) {
    if (form.kind === 'webhook' && form.url instanceof URL) refusePlainHttp(form.url)
  }
  return { forms, key: secret === undefined ? null : parseSecretForm(secret, '--notify-secret') }
}
