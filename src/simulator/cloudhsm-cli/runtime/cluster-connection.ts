import { randomInt } from 'node:crypto'
import { CLIENT_PORT, type HsmHello, type HsmRequest } from '../../hsm/protocol.js'
import { type HsmReply, refused, STATUS } from '../../hsm/status.js'
import type { UserType } from '../../hsm/user.js'
import { HsmConnection } from '../../utility/hsm-connection.js'
import type { UtilityProcess } from '../../utility/process.js'
import type { ConfiguredCluster, SimulatedCliSettings } from './config.js'
import { CommandFailedError, fatalError } from './errors.js'
import { CONNECTION_LOST, checkNotBusy, commonRefusal, refusalsIn } from './replies.js'
import { ASSUMED_CLI_TEXTS, CLI_TEXTS } from './texts.js'

/** The user types that each role can mean, the usual one first. */
export const ROLE_TYPES = { admin: ['CO', 'PRECO'], 'crypto-user': ['CU'] } as const

/** A value of `--role`. */
export type Role = keyof typeof ROLE_TYPES

/** The credentials from `login`, or from the variables of single command mode. */
export interface CliCredentials {
  readonly role: Role
  readonly username: string
  readonly password: string
  /** The MFA signatures, one for each HSM, in base64. */
  readonly signatures?: readonly string[] | undefined
}

const UNKNOWN_USER_CODES: readonly number[] = [STATUS.noSuchUser.code, STATUS.unknownUser.code]

/** The connections to the HSMs of one cluster, and the user that is logged in. */
export class ClusterConnection {
  user: Pick<CliCredentials, 'username' | 'role'> | null = null
  /** Connections on which a request failed. Assumed: they stay lost until a restart. */
  readonly #lost = new Set<HsmConnection>()

  private constructor(
    private readonly hsms: readonly HsmConnection[],
    private readonly settings: SimulatedCliSettings,
    private readonly allowsOneHsm: boolean,
  ) {}

  /**
   * Connects to the configured HSMs, and then to those that they report.
   * @throws {PlainOutput} if it can't connect
   */
  static async open(
    proc: UtilityProcess,
    cluster: ConfiguredCluster,
    settings: SimulatedCliSettings,
  ): Promise<ClusterConnection> {
    const hsms = await connectAll(proc, cluster, settings)
    if (hsms.length === 0) throw fatalError(CLI_TEXTS.cannotConnect)
    const peers = new Set(settings.cliDiscovery ? hsms.flatMap(({ hello }) => hello.peers) : [])
    for (const { hostname } of cluster.servers) peers.delete(hostname)
    const servers = [...peers].map((hostname) => ({ hostname, port: CLIENT_PORT }))
    for (const peer of await connectAll(proc, { ...cluster, servers }, settings)) {
      // The config may list an HSM at its other address.
      if (hsms.some(({ hello }) => hello.hsmId === peer.hello.hsmId)) peer.close()
      else hsms.push(peer)
    }
    return new ClusterConnection(hsms, settings, cluster.allowsOneHsm)
  }

  /** The hello of each HSM that `cluster hsm-info` lists. */
  get hellos(): readonly HsmHello[] {
    const includesLost = this.settings.cliLostInHsmInfo === 'listed'
    return this.hsms.filter((hsm) => includesLost || !this.#lost.has(hsm)).map(({ hello }) => hello)
  }

  /**
   * Checks that at least two HSMs are connected, unless the config turns that check off.
   * Source: AWS CloudHSM User Guide, `troubleshoot-key-availability-check`.
   * @throws {CommandFailedError} if there are fewer
   */
  checkKeyAvailability(): void {
    if (this.hsms.length < 2 && !this.allowsOneHsm)
      throw new CommandFailedError(CLI_TEXTS.keyNotAvailable)
  }

  /** Sends to every HSM in parallel. A lost connection or a timeout becomes a refusal. */
  send<T = object>(request: HsmRequest): Promise<HsmReply<T>[]> {
    return Promise.all(this.hsms.map((hsm) => this.#sendTo<T>(hsm, request)))
  }

  /** Sends a request to the first HSM only, and returns its reply. */
  async sendToFirst<T>(request: HsmRequest): Promise<HsmReply<T>> {
    const [hsm] = this.hsms
    return hsm ? this.#sendTo<T>(hsm, request) : refused(CONNECTION_LOST)
  }

  /** Sends a request like `send`, but tries each user type of the role until the HSM knows one. */
  sendForRole(
    role: Role,
    request: (type: UserType, hsmIndex: number) => HsmRequest,
    hsms = this.hsms,
  ): Promise<HsmReply[]> {
    return Promise.all(
      hsms.map(async (hsm) => {
        let first: HsmReply | undefined
        for (const type of ROLE_TYPES[role]) {
          const reply = await this.#sendTo<object>(hsm, request(type, this.hsms.indexOf(hsm)))
          if (reply.ok || !UNKNOWN_USER_CODES.includes(reply.status.code)) return reply
          first ??= reply
        }
        return first ?? refused(STATUS.noSuchUser)
      }),
    )
  }

  /**
   * Logs in to every HSM in parallel. Assumed: if one rejects the login, the others log out.
   * @throws {CommandFailedError} if the login is refused, or a user is logged in already
   */
  async logIn({ password, role, username: name, signatures }: CliCredentials): Promise<void> {
    if (this.user) throw new CommandFailedError(ASSUMED_CLI_TEXTS.alreadyLoggedIn)
    const replies = await this.#sendLogin(role, (type, index) => {
      return { op: 'login', type, name, password, signature: signatures?.[index] }
    })
    const refusals = refusalsIn(replies)
    const someAccepted = refusals.length < replies.length
    if (
      refusals.length === 0 ||
      (someAccepted && this.settings.cliLoginRefusedByOne === 'success')
    ) {
      this.user = { username: name.toLowerCase(), role }
      return
    }
    const reason = commonRefusal(replies.filter(({ ok }) => !ok))?.code
    if (someAccepted) await this.send({ op: 'logout' })
    else if (reason === CONNECTION_LOST.code) throw fatalError(CLI_TEXTS.disconnected)
    if (reason === STATUS.busy.code || this.settings.cliPartialFailure === 'one-refusal')
      checkNotBusy(replies)
    throw new CommandFailedError(
      reason === STATUS.mfaMissing.code
        ? ASSUMED_CLI_TEXTS.mfaMissing
        : ASSUMED_CLI_TEXTS.loginFailed,
    )
  }

  /**
   * Returns the index of the HSM on which a login begins if `cliWrongPasswordCounts` is `one-hsm`.
   * A test whose result depends on this choice replaces the method.
   */
  pickLoginHsm(hsmCount: number): number {
    return randomInt(hsmCount)
  }

  /** Closes the connection to every HSM. */
  close(): void {
    for (const hsm of this.hsms) hsm.quit()
  }

  async #sendLogin(
    role: Role,
    request: (type: UserType, hsmIndex: number) => HsmRequest,
  ): Promise<HsmReply[]> {
    if (this.settings.cliWrongPasswordCounts === 'every-hsm') return this.sendForRole(role, request)
    const others = [...this.hsms]
    const picked = others.splice(this.pickLoginHsm(others.length), 1)
    const first = await this.sendForRole(role, request, picked)
    if (refusalsIn(first)[0]?.code === STATUS.loginFailure.code) return first
    return [...first, ...(await this.sendForRole(role, request, others))]
  }

  async #sendTo<T>(hsm: HsmConnection, request: HsmRequest): Promise<HsmReply<T>> {
    const timer = setTimeout(() => hsm.close(), this.settings.cliTimeoutMs)
    const reply = await hsm.request<T>(request)
    clearTimeout(timer)
    if (!reply) this.#lost.add(hsm)
    return reply ?? refused(CONNECTION_LOST)
  }
}

/** Returns the HSMs that answer. Assumed: one in limited commands mode counts as unreachable. */
async function connectAll(
  proc: UtilityProcess,
  { servers, hasClientCertificate }: ConfiguredCluster,
  settings: SimulatedCliSettings,
): Promise<HsmConnection[]> {
  const attempts = servers.map(async (address) => {
    const hsm = await HsmConnection.open(proc, address, settings.cliTimeoutMs, settings.hostAddress)
    if (typeof hsm !== 'string') {
      const isRejected = hsm.hello.enforcesMtls && !hasClientCertificate
      if (!hsm.hello.limited && !isRejected) return [hsm]
      hsm.close()
      if (isRejected) throw fatalError(CLI_TEXTS.disconnected)
    }
    if (settings.cliUnreachable === 'fail') throw fatalError(CLI_TEXTS.cannotConnect)
    return []
  })
  return (await Promise.all(attempts)).flat()
}

/** Tells whether CloudHSM CLI accepts a text as a role. */
export function isRole(text: string | undefined): text is Role {
  return Object.hasOwn(ROLE_TYPES, text ?? '')
}
