import type { Problem } from '../common/problems/problem.js'
import { runShell } from '../host/shell/run-shell.js'
import type { SecretForm } from '../secrets/secret-form.js'
import { optionalSecrets, type SecretSources } from '../secrets/secret-source.js'
import { type NotifyForm, type Notifying, parseWebhookUrl } from './notify-form.js'
import { deliveryProblemOf, type Receiver, Undelivered } from './receiver.js'
import { snsTopic } from './sns.js'
import { webhook } from './webhook.js'

const COMMAND_TIMEOUT_MS = 30_000

/**
 * Skips a webhook whose secrets can't be read, so that it neither blocks a rollback nor gets
 * unsigned messages.
 */
export const openReceivers = async (
  sources: SecretSources,
  { forms, key }: Notifying,
): Promise<readonly Receiver[]> => {
  const opened = forms.map((form) =>
    openReceiver(sources, form, key).catch((error: unknown) =>
      sources.notify({
        code: 'RECEIVER_SKIPPED',
        receiver: nameOf(form),
        problem: deliveryProblemOf(error),
      }),
    ),
  )
  return (await Promise.all(opened)).filter((receiver) => receiver !== undefined)
}

/** Checks receivers without sending a message. Skips those that need a command or a prompt. */
export const checkReceivers = (
  sources: SecretSources,
  { forms }: Notifying,
): Promise<{ name: string; problem: Problem | null }[]> => {
  const check = async (form: NotifyForm) => {
    const receiver = await openReceiver(sources, form, null)
    return receiver.check(new AbortController().signal).finally(() => receiver.close())
  }
  const results = forms.filter(isCheckable).map(async (form) => ({
    name: nameOf(form),
    problem: await check(form).then(() => null, deliveryProblemOf),
  }))
  return Promise.all(results)
}

const isCheckable = (form: NotifyForm): boolean => {
  const source = form.kind === 'webhook' && !(form.url instanceof URL) ? form.url : form
  return source.kind !== 'command' && source.kind !== 'prompt'
}

const nameOf = (form: NotifyForm): string => {
  if (form.kind === 'webhook') return form.name
  return form.kind === 'sns' ? `sns:${form.arn}` : `command:${form.command}`
}

const openReceiver = async (
  sources: SecretSources,
  form: NotifyForm,
  keyForm: Notifying['key'],
): Promise<Receiver> => {
  if (form.kind === 'command') return commandReceiver(form.command)
  if (form.kind === 'sns') return snsTopic(sources.aws, form.arn, process.env)
  // An operator who resumes a colleague's rotation may not have these secrets.
  const fetch = async (source: SecretForm, kind: 'notify' | 'notify-secret') =>
    (await optionalSecrets(sources).resolve(source, { kind })).reveal()
  const url =
    form.url instanceof URL ? form.url : parseWebhookUrl((await fetch(form.url, 'notify')).trim())
  const key = keyForm && (await fetch(keyForm, 'notify-secret'))
  return webhook({ name: form.name, url, key }, process.env)
}

/** The command gets each message as JSON on stdin. */
const commandReceiver = (command: string): Receiver => ({
  name: `command:${command}`,
  // Enough for the notification in progress and the last one.
  waitAtExitMs: 2 * COMMAND_TIMEOUT_MS,
  check: async () => {},
  send: async (notification) => {
    const input = `${JSON.stringify(notification)}\n`
    const { error } = await runShell(command, { input, timeoutMs: COMMAND_TIMEOUT_MS })
    if (error !== null)
      throw new Undelivered({ code: 'NOTIFY_FAILED', reason: 'command', ending: error })
  },
  close: () => {},
})
