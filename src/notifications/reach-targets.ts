import type { NotifyForm, Notifying } from './notify-form.js'
import { openTargets } from './open-targets.js'
import { Undelivered } from './target.js'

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
export const reachTargets = async (notifying: Notifying): Promise<readonly Reached[]> => {
  const forms = notifying.forms.filter((form) => !needsMore(form))
  const lost: Reached[] = []
  const targets = await openTargets({ ...notifying, forms }, (name, { message }) =>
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
