import { getOrCreate } from '../../core/collections.js'
import { catchExpected, LockstepError, settleAll } from '../../core/errors/errors.js'
import type { ClusterId } from '../../core/ids.js'
import type { Clock } from '../../core/io/clock.js'
import type { Io } from '../../core/io/io.js'
import type { HsmClient, HsmSession } from './hsm-client.js'
import type { Target } from './target.js'

/**
 * How long a target may take to answer the test of a session. A firewall can drop a connection
 * without a word, and applications may be stopped, so this is much less than the response timeout.
 */
const PING_MS = 5_000

/** What a session is for: an admin's writes, or the logins that verify a user's password. */
type Role = 'user' | 'admin'

interface PooledSession {
  readonly role: Role
  readonly targets: readonly Target[]
  readonly session: Promise<HsmSession>
}

/**
 * Keeps the sessions of one run open, because starting a utility takes longer than most commands.
 */
export class SessionPool {
  readonly #sessions = new Map<string, PooledSession>()

  /** @param operator its signal interrupts the sessions, as described at `HsmClient.open` */
  constructor(
    readonly client: HsmClient,
    private readonly io: Pick<Io, 'signal'>,
  ) {}

  /**
   * Returns the session for exactly these targets, and opens it on first use. The `admin` role has
   * separate sessions, because an admin stays logged in. A session that has failed isn't replaced
   * until `closeBroken` or `close` is called.
   */
  get(role: Role, targets: readonly Target[]): Promise<HsmSession> {
    const open = () => ({ role, targets, session: this.client.open(targets, this.io.signal) })
    return getOrCreate(this.#sessions, JSON.stringify([role, targets]), open).session
  }

  /**
   * Tests the open sessions with these clusters, all at once, and closes those that no longer reach
   * every HSM. An idle connection may have been dropped.
   * @param role tests only the sessions of this role, if given
   * @returns whether it has closed any
   */
  async closeBroken(
    clusters: readonly { clusterId: ClusterId }[],
    clock: Clock,
    role?: Role,
  ): Promise<boolean> {
    const ids = clusters.map(({ clusterId }) => clusterId)
    const tests = [...this.#sessions]
      .filter(([, pooled]) => role === undefined || pooled.role === role)
      .filter(([, { targets }]) => targets.some(({ clusterId }) => ids.includes(clusterId)))
      .map(async ([key, pooled]) => {
        if (await answers(pooled, clock)) return false
        await this.#close(key)
        return true
      })
    return (await settleAll(tests)).includes(true)
  }

  /** Ends all sessions. It never throws, and `get` opens new ones afterward. */
  async close(): Promise<void> {
    await Promise.all([...this.#sessions.keys()].map((key) => this.#close(key)))
  }

  async #close(key: string): Promise<void> {
    const pooled = this.#sessions.get(key)
    this.#sessions.delete(key)
    await pooled?.session.then((session) => session.close()).catch(() => undefined)
  }
}

/** Tells whether each of a session's targets answers in time. */
async function answers({ targets, session }: PooledSession, clock: Clock): Promise<boolean> {
  for (const target of targets) {
    const ended = new AbortController()
    const ping = catchExpected(session.then((open) => open.ping(target)))
    const hasAnswered = await Promise.race([
      ping.then((result) => !(result instanceof LockstepError)),
      clock.wait(PING_MS, ended.signal).then(() => false),
    ]).finally(() => ended.abort())
    if (!hasAnswered) return false
  }
  return true
}
