import pLimit from 'p-limit'
import type { TargetProblem } from '../common/problems/rotation.js'
import { sharedAbortController } from '../common/shared-abort.js'
import type { HsmClient, HsmFailure, HsmSession } from './hsm-client.js'
import type { Target } from './target.js'

/**
 * Each target has up to two sessions, so at most 24 are open. Applications need some of a cluster's
 * connections too.
 */
export const MAX_TARGETS = 12

/** The sessions of one target. Each is opened when it's first needed, and kept. */
interface TargetSessions {
  /** For listing users, and for their logins. Log out after each. */
  user(): Promise<HsmSession>
  /**
   * Begins to log that session out, so that other targets needn't wait for it. The next work on
   * this target does wait, and gets its failure.
   */
  logOut(session: HsmSession): void
  /**
   * A session that reaches `targets`, for writes. `logIn` is called once for each of its targets.
   */
  admin(
    targets: readonly Target[],
    logIn: (session: HsmSession, target: Target) => Promise<void>,
  ): Promise<HsmSession>
}

interface Slot {
  queue: Promise<unknown>
  busy: boolean
  user: Promise<HsmSession> | null
  logout: Promise<void> | null
  admin: {
    readonly session: Promise<HsmSession>
    readonly keys: readonly string[]
    readonly loggedIn: string[]
  } | null
}

/** A target whose HSMs or addresses have changed needs new sessions. */
const keyOf = ({ hsms, ignored }: Target): string => JSON.stringify([hsms, ignored])

/**
 * Keeps the sessions of one command open, because starting a utility takes longer than most
 * commands.
 */
export class SessionPool {
  /** The least recently used first. */
  readonly #slots = new Map<string, Slot>()
  readonly #limit = pLimit(MAX_TARGETS)
  readonly #closing = sharedAbortController()
  readonly #abandoned: unknown[] = []

  /** @param signal ends what only connects or reads, and whatever is silent */
  constructor(
    private readonly client: HsmClient,
    signal: AbortSignal,
  ) {
    if (signal.aborted) this.#closing.abort()
    signal.addEventListener('abort', () => this.#closing.abort(), { signal: this.#closing.signal })
  }

  /** After an interrupt or `close`, a failure says nothing about the HSMs. */
  get isClosing(): boolean {
    return this.#closing.signal.aborted
  }

  /**
   * Runs `work` after all earlier work on this target. If it throws, the target's sessions are
   * closed.
   */
  use<T>(target: Target, work: (sessions: TargetSessions) => Promise<T>): Promise<T> {
    const slot = this.#slot(target)
    const run = async () => {
      slot.busy = true
      try {
        await finishLogout(slot)
        await this.#makeRoom(slot)
        return await work({
          user: () => (slot.user ??= this.#open([target])),
          logOut: (session) => beginLogout(slot, session),
          admin: (targets, logIn) => this.#admin(slot, targets, logIn),
        })
      } catch (error) {
        this.#abandonUnusedAdmin(slot)
        await closeSlot(slot)
        throw error
      } finally {
        slot.busy = false
      }
    }
    const result = slot.queue.then(() => this.#limit(run))
    slot.queue = result.catch(() => undefined)
    return result
  }

  /** Runs `work` in one session for several targets, which isn't kept. It's only for reading. */
  useShared<T>(targets: readonly Target[], work: (session: HsmSession) => Promise<T>): Promise<T> {
    return this.#limit(async () => {
      const session = await this.#open(targets)
      return work(session).finally(() => session.close())
    })
  }

  /** Starts to open a target's admin session in the background, if there is room to keep it. */
  prepareAdmin(target: Target, targets: readonly Target[]): void {
    const slot = this.#slot(target)
    if (this.#slots.size <= MAX_TARGETS) slot.admin ??= this.#openAdmin(targets)
  }

  /** Ends all sessions, also those that still wait for an HSM to connect. */
  async close(): Promise<void> {
    this.#closing.abort()
    await Promise.all(
      [...this.#slots.values()].map((slot) => slot.queue.then(() => closeSlot(slot))),
    )
    await Promise.all(this.#abandoned)
  }

  /**
   * It may still be waiting for a silent HSM. A second attempt that came after it would wait again.
   */
  #abandonUnusedAdmin(slot: Slot): void {
    if (slot.admin?.loggedIn.length !== 0) return
    this.#abandoned.push(closeSession(slot.admin.session))
    slot.admin = null
  }

  #slot(target: Target): Slot {
    const key = keyOf(target)
    const slot = this.#slots.get(key) ?? {
      queue: Promise.resolve(),
      busy: false,
      user: null,
      logout: null,
      admin: null,
    }
    this.#slots.delete(key)
    this.#slots.set(key, slot)
    return slot
  }

  async #makeRoom(slot: Slot): Promise<void> {
    if (slot.user !== null || slot.admin !== null) return
    const open = [...this.#slots.values()].filter(
      ({ busy, user, admin }) => busy || user !== null || admin !== null,
    )
    const idle = open.find(({ busy }) => !busy)
    if (open.length > MAX_TARGETS && idle !== undefined) await closeSlot(idle)
  }

  async #admin(
    slot: Slot,
    targets: readonly Target[],
    logIn: Parameters<TargetSessions['admin']>[1],
  ) {
    const kept = slot.admin
    const fits = kept !== null && targets.every((target) => kept.keys.includes(keyOf(target)))
    if (!fits) await closeSession(kept?.session)
    const admin = fits ? kept : this.#openAdmin(targets)
    slot.admin = admin

    const session = await admin.session
    for (const target of targets.filter(({ id }) => !admin.loggedIn.includes(id))) {
      await logIn(session, target)
      admin.loggedIn.push(target.id)
    }
    return session
  }

  #openAdmin(targets: readonly Target[]): NonNullable<Slot['admin']> {
    return { session: this.#open(targets), keys: targets.map(keyOf), loggedIn: [] }
  }

  #open(targets: readonly Target[]): Promise<HsmSession> {
    const session = this.client.open(targets, this.#closing.signal)
    // The failure is reported to the first work that needs the session.
    session.catch(() => undefined)
    return session
  }
}

const beginLogout = (slot: Slot, session: HsmSession): void => {
  slot.logout = session.logout()
  // An HSM refuses to change a user that is logged in. Closing the session ends the login too.
  void slot.logout.catch(() => session.close())
}

const finishLogout = async (slot: Slot): Promise<void> => {
  const { logout } = slot
  slot.logout = null
  await logout
}

const closeSession = (session: Promise<HsmSession> | null | undefined) =>
  session?.then(
    (opened) => opened.close(),
    () => undefined,
  )

const closeSlot = async (slot: Slot): Promise<void> => {
  const sessions = [slot.user, slot.admin?.session]
  slot.user = slot.admin = null
  await slot.logout?.catch(() => undefined)
  await Promise.all(sessions.map(closeSession))
}

const FAILURE_CODES = {
  unreachable: 'HSM_UNREACHABLE',
  'not-responding': 'HSM_NOT_RESPONDING',
  disconnected: 'HSM_NOT_RESPONDING',
  'hsms-changed': 'HSMS_CHANGED',
  'shared-address': 'ROUTE_NOT_CONFIRMED',
  busy: 'HSM_BUSY',
} as const

export const problemOfFailure = ({
  kind,
  where,
  message: detail,
  transcript,
  network,
}: HsmFailure): TargetProblem => {
  if (kind === 'not-understood') return { code: 'UTILITY_FAILED', where, detail, transcript }
  if (kind === 'turned-away')
    return { code: 'HSM_NOT_RESPONDING', where, detail, wasTurnedAway: true }
  return { code: FAILURE_CODES[kind], where, detail, ...(network && { network }) }
}
