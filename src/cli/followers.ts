import { randomUUID } from 'node:crypto'
import { isSecretHook } from '../domain/notification/notify-form.js'
import { RunNews } from '../domain/notification/run-news.js'
import type { Follower } from '../domain/rotation/picture/follower.js'
import type { RunEvent } from '../domain/rotation/picture/run-event.js'
import type { Wiring } from '../wiring.js'
import { readNotifying } from './notifying.js'
import type { SomeFlagValues } from './options/flags.js'

/** Somebody who is told of a run besides the operator; given what they are told first. */
export type OpenFollower = (first: RunEvent) => Follower | Promise<Follower>

type Say = (text: string) => void

/**
 * Whoever reads `--events`.
 * @param target a file, or `-`
 * @throws {OperatorError} `EVENTS_UNWRITABLE` (exit 2), once it is opened
 */
export const eventReader =
  (target: string, say: Say): OpenFollower =>
  async (first) => {
    const { openEventLog, eventsOnStdout } = await import('../adapters/event-log.js')
    const lost = (why: string) => say(`--events ${target} is not written any more: it ${why}; the rotation goes on`)
    return target === '-' ? eventsOnStdout(first) : openEventLog(target, first, lost)
  }

/**
 * People elsewhere, as `--notify` names them; null where it names none.
 * @param family name of the one that the command was given
 * @throws {OperatorError} `NOTIFY_MALFORMED`, `NOTIFY_WITHOUT_TLS`, `LITERAL_SECRET` (exit 2)
 */
export const notified = async (
  flags: SomeFlagValues<'NOTIFICATIONS'>,
  family: string | null,
  wiring: Wiring,
  say: Say,
): Promise<OpenFollower | null> => {
  const notifying = readNotifying(flags)
  if (notifying.forms.length === 0) return null
  if (flags.notify?.some(isSecretHook)) {
    say(
      'The journal does not keep the address of a --notify webhook that looks like a secret, so that resume and rollback have to be given it again; webhook:env:HOOK_URL is remembered.',
    )
  }
  return takingFirst(await wiring.notifier(notifying, new RunNews(family, randomUUID), say))
}

/** For who is told of the beginning as of all else. */
const takingFirst =
  (follower: Follower): OpenFollower =>
  (first) => {
    follower.hear(first, () => null)
    return follower
  }
