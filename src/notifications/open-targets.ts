import { dispensableSecrets } from '../secrets/secret-source.js'
import { commandTarget } from './command.js'
import { type NotifyForm, type Notifying, parseHookUrl, refusePlainHttp } from './notify-form.js'
import type { Target } from './target.js'

/**
 * Opens what `--notify` names. A webhook whose secrets can't be read is left out, so that it neither blocks a rollback nor
 * gets unsigned messages.
 */
export const openTargets = async (
  notifying: Notifying,
  leaveOut: (name: string, why: Error) => void,
): Promise<readonly Target[]> => {
  const found = notifying.forms.map(async (form): Promise<readonly Target[]> => {
    try {
      if (form.kind === 'command') return [commandTarget(form.command, process.env)]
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
): Promise<Target> => {
  // An operator who resumes a colleague's rotation may not have these secrets.
  const secrets = dispensableSecrets()
  const address = { flag: '--notify', what: 'address of a webhook' }
  const url = said instanceof URL ? said : parseHookUrl((await secrets.resolve(said, address)).reveal())
  refusePlainHttp(url)
  const use = { flag: '--notify-secret', what: 'key that signs notifications' }
  const key = form === null ? null : (await secrets.resolve(form, use)).reveal()
  const { webhook } = await import('./webhook.js')
  return webhook({ name, url, key }, process.env)
}
