import type { NotifyForm } from '../../domain/notification/notify-form.js'
import { commandTarget } from './command.js'
import type { Target } from './target.js'
import type { Webhook } from './webhook.js'

/** Who is told, with all that it takes. It may hold secrets. */
export type Recipient = Exclude<NotifyForm, { kind: 'webhook' }> | ({ readonly kind: 'webhook' } & Webhook)

export const openTarget = async (recipient: Recipient, env: NodeJS.ProcessEnv): Promise<Target> => {
  switch (recipient.kind) {
    case 'command':
      return commandTarget(recipient.command, env)
    case 'webhook': {
      const { webhook } = await import('./webhook.js')
      return webhook(recipient, env)
    }
    case 'sns': {
      const { snsTopic } = await import('./sns.js')
      return snsTopic(recipient.arn, env)
    }
  }
}
