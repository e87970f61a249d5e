import type {
  HsmClient,
  UtilityResult,
  UtilitySession,
  WriteOptions,
} from '../hsm/api/hsm-client.js'
import type { Target } from '../hsm/api/target.js'

/**
 * Wraps a client, and notices if a command that creates or copies a user gets no answer. Such a user
 * may appear after the cleanup. No other late command can leave anything behind.
 */
export class CreationWatcher implements HsmClient<UtilitySession> {
  readonly utility
  readonly responseTimeoutMs
  /** Whether a user may still appear on an HSM. */
  hasUnansweredCreation = false

  constructor(private readonly client: HsmClient<UtilitySession>) {
    this.utility = client.utility
    this.responseTimeoutMs = client.responseTimeoutMs
  }

  /** See `HsmClient.readVersion`. */
  readVersion(): Promise<string | null> {
    return this.client.readVersion()
  }

  /** Opens one of the client's own sessions, whose `createUser` and `replicate` are watched. */
  async open(targets: readonly Target[], signal: AbortSignal): Promise<UtilitySession> {
    const session = await this.client.open(targets, signal)
    const createUser = session.createUser.bind(session)
    const replicate = session.replicate.bind(session)
    session.createUser = (target, user, password, options) =>
      this.#watch(options, (watched) => createUser(target, user, password, watched))
    session.replicate = (from, to, user, options) =>
      this.#watch(options, (watched) => replicate(from, to, user, watched))
    return session
  }

  async #watch(
    options: WriteOptions,
    send: (options: WriteOptions) => Promise<UtilityResult>,
  ): Promise<UtilityResult> {
    let isUnanswered = false
    try {
      const result = await send({
        ...options,
        async beforeSend(...args) {
          await options.beforeSend(...args)
          isUnanswered = true
        },
      })
      isUnanswered = result.kind === 'unknown'
      return result
    } finally {
      this.hasUnansweredCreation ||= isUnanswered
    }
  }
}
