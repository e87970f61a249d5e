import { runShell } from '../host/shell/run-shell.js'
import { optionalSecrets } from '../secrets/secret-source.js'
import { type NotifyForm, type Notifying, parseHookUrl, refusePlainHttp } from './notify-form.js'
import { type Receiver, Undelivered } from './receiver.js'

/**
 * Opens what `--notify` names. A webhook whose secrets can't be read is left out, so that it neither blocks a rollback nor
 * gets unsigned messages.
 */
export const openReceivers = async (
  notifying: Notifying,
  leaveOut: (name: string, why: Error) => void,
): Promise<readonly Receiver[]> => {
  const found = notifying.forms.map(async (form): Promise<readonly Receiver[]> => {
    try {
      if (form.kind === 'command') return [commandReceiver(form.command)]
      if (form.kind === 'webhook') return [await openWebhook(form, notifying)]
      const { snsTopic } = await import('./sns.js')
      return [snsTopic(form.arn, process.env)]
    } catch (error) {
      leaveOut(form.kind === 'webhook' ? form.name : form.kind, error as Error)
      return []
    }
  })
  return (await Promise.all(found)).flat()
}

const openWebhook = async (
  { name, url: said }: Extract<NotifyForm, { kind: 'webhook' }>,
  { key: form }: Notifying,
): Promise<Receiver> => {
  // An operator who resumes a colleague's rotation may not have these secrets.
  const secrets = optionalSecrets()
  const address = { flag: '--notify', what: 'address of a webhook' }
  const url = said instanceof URL ? said : parseHookUrl((await secrets.resolve(said, address)).reveal())
  refusePlainHttp(url)
  const use = { flag: '--notify-secret', what: 'key that signs notifications' }
  const key = form === null ? null : (await secrets.resolve(form, use)).reveal()
  const { webhook } = await import('./webhook.js')
  return webhook({ name, url, key }, process.env)
}

/** How long a command may take, in milliseconds. */
const LONGEST_MS = 30_000

/** A command of the operator, which gets each message as JSON on its standard input. */
export const commandReceiver = (command: string): Receiver => ({
  name: `command:${command}`,
  // Enough for the notification in progress and the last one.
  waitAtExitMs: 2 * LONGEST_MS,
  check: async () => {},
  send: async (notification) => {
    const { error } = await runShell(command, {
      input: `${JSON.stringify(notification)}\n`,
      timeoutMs: LONGEST_MS,
    })
    if (error !== null) throw new Undelivered(`the command ${error}`)
  },
  close: () => {},
})

interface Reached {
  readonly name: string
  /** Why notifications wouldn't arrive; null if they would. */
  readonly trouble: string | null
  readonly advice: readonly string[]
}

/** Whether checking it would run a command or show a prompt. */
const needsMore = (form: NotifyForm): boolean =>
  form.kind === 'command' ||
  (form.kind === 'webhook' && !(form.url instanceof URL) && ['command', 'prompt'].includes(form.url.kind))

/** Checks the targets for `doctor`, without sending a message. */
export const checkReceivers = async (notifying: Notifying): Promise<readonly Reached[]> => {
  const forms = notifying.forms.filter((form) => !needsMore(form))
  const lost: Reached[] = []
  const targets = await openReceivers({ ...notifying, forms }, (name, { message }) =>
    lost.push({ name, trouble: message, advice: [] }),
  )
  const reached = targets.map(async (target): Promise<Reached> => {
    const { name } = target
    try {
      await target.check(new AbortController().signal)
      return { name, trouble: null, advice: [] }
    } catch (error) {
      const advice = error instanceof Undelivered ? error.advice : []
      return { name, trouble: (error as Error).message, advice }
    } finally {
      target.close()
    }
  })
  return [...(await Promise.all(reached)), ...lost]
}
