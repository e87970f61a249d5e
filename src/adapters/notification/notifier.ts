import type { Notifying } from '../../domain/notification/notify-form.js'
import type { RunNews } from '../../domain/notification/run-news.js'
import type { Follower } from '../../domain/rotation/picture/follower.js'
import { openTargets } from './open-targets.js'
import { Outbox } from './outbox.js'

/**
 * Tells people elsewhere what of a run is worth it, each by itself.
 * @param say tells the operator who cannot be reached
 */
export const openNotifier = async (
  news: RunNews,
  notifying: Notifying,
  say: (text: string) => void,
): Promise<Follower> => {
  const targets = await openTargets(notifying, (name, { message }) =>
    say(`--notify ${name} is told of nothing: ${message}`),
  )
  const all = targets.map((target) => new Outbox(target, say))
  let isChecked = false
  return {
    hear: (event, standing) => {
      // By then whoever is asked for passwords and codes has typed them, and nothing has changed yet.
      if (event.event === 'stage-started' && !isChecked) {
        isChecked = true
        for (const outbox of all) outbox.check()
      }
      const notification = news.take(event, standing)
      if (notification !== null) for (const outbox of all) outbox.add(notification)
    },
    end: async () => void (await Promise.all(all.map((outbox) => outbox.end()))),
    endNow: () => {
      for (const outbox of all) outbox.close()
    },
  }
}
