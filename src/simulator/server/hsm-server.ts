import { createServer, type Server, type Socket } from 'node:net'
import type { ReportedHsm } from '../aws/cloudhsm.js'
import { delay, listen, readJsonLines, sendJsonLine, stopListening } from '../core/network.js'
import type { Outages } from '../faults/outages.js'
import type { Fleet, FleetCluster, FleetHsm } from '../fleet/fleet.js'
import type { SimulatedHsm } from '../hsm/hsm.js'
import {
  CLIENT_PORT,
  CMU_PORT,
  type HsmHello,
  type HsmRequest,
  type Operation,
  type QuitNotice,
} from '../hsm/protocol.js'
import { handleRequest } from '../hsm/requests.js'
import { refused, STATUS } from '../hsm/status.js'
import { type Session, userMapKey } from '../hsm/user.js'
import { type ConnectionFault, ConnectionFaults } from './connection-faults.js'

interface HsmServerOptions extends Pick<FleetHsm, 'hsmId' | 'state'>, Pick<Fleet, 'latencyMs'> {
  readonly zone: string
  /** The HSM's IPv4 address, in 127.0.0.0/8. */
  readonly address: string
  /** Returns the addresses of the running HSMs in its cluster. */
  readonly peers: () => readonly string[]
  readonly outages: Outages
}

interface Connection {
  readonly socket: Socket
  readonly session: Session
  /** The address that the utility connects from. */
  readonly caller: string | null
  /**
   * Whether replies are withheld. After a fault has swallowed one reply, the connection gets no
   * others.
   */
  isMuted: boolean
}

/** One HSM on the network: its address, ports, connections and their faults. */
export class HsmServer {
  /** The ID that the HSM started with. */
  readonly originalId: string
  /** The ID that the HSM gives to utilities. The fault `replaced` changes it. */
  hsmId: string
  /** The ID that AWS reports. The fault `replaced` changes it only with `--aws-too`. */
  reportedId: string
  /** The state that AWS reports, such as `ACTIVE`. */
  state: string
  readonly ipv4: string | null
  readonly ipv6: string | null
  readonly faults = new ConnectionFaults()
  readonly operationCounts = new Map<Operation, number>()
  readonly #sockets = new Set<Socket>()
  #listeners: Server[] = []
  #queue: Promise<void> = Promise.resolve()

  constructor(
    readonly cluster: FleetCluster,
    readonly hsm: SimulatedHsm,
    private readonly options: HsmServerOptions,
  ) {
    this.originalId = options.hsmId
    this.hsmId = options.hsmId
    this.reportedId = options.hsmId
    this.state = options.state
    this.ipv4 = cluster.networkType === 'IPV6' ? null : options.address
    this.ipv6 = cluster.networkType === 'IPV4' ? null : toMappedIpv6(options.address)
  }

  /** Its IPv4 address or, if it has none, its IPv6 address. */
  get address(): string {
    return this.ipv4 ?? toMappedIpv6(this.options.address)
  }

  /** Whether a real HSM in this state would accept connections. */
  get isRunning(): boolean {
    return this.state === 'ACTIVE' || this.state === 'DEGRADED'
  }

  /** Returns the HSM as AWS reports it now. */
  report(): ReportedHsm {
    const { reportedId, ipv4, ipv6, hsm, state, options } = this
    return { hsmId: reportedId, zone: options.zone, ipv4, ipv6, hsmType: hsm.hsmType, state }
  }

  /** Completes the HSM's creation: it becomes `ACTIVE`, and starts to listen. */
  async activate(): Promise<void> {
    this.state = 'ACTIVE'
    await this.start()
  }

  /** Starts to listen, unless a real HSM in this state wouldn't accept connections. */
  async start(): Promise<void> {
    if (this.#listeners.length > 0 || !this.isRunning) return
    // CMU doesn't support hsm2m.medium.
    const ports = this.hsm.hsmType === 'hsm2m.medium' ? [CLIENT_PORT] : [CLIENT_PORT, CMU_PORT]
    const host = this.ipv6 ?? this.address
    this.#listeners = await Promise.all(
      ports.map((port) =>
        listen(
          createServer((socket) => this.#serve(socket)),
          host,
          port,
        ),
      ),
    )
  }

  /** Stops listening, and closes all connections. */
  async stop(): Promise<void> {
    const closed = this.#listeners.splice(0).map(stopListening)
    this.closeConnections()
    await Promise.all(closed)
  }

  /** Closes all open connections, without closing the ports. */
  closeConnections(): void {
    for (const socket of this.#sockets) socket.destroy()
  }

  /** Closes the open connections that an outage resets. */
  resetCutConnections(): void {
    for (const socket of this.#sockets)
      if (this.options.outages.find(this.cluster.region, callerOf(socket)) === 'reset')
        socket.destroy()
  }

  /**
   * Tells whether an outage swallows a message. Its connection is then closed when the silence
   * ends.
   */
  #losesMessage({ socket, caller }: Connection): boolean {
    const { outages } = this.options
    if (outages.find(this.cluster.region, caller) === null) return false
    void outages.waitWhileSilent(this.cluster.region, caller).then(() => socket.destroy())
    return true
  }

  #serve(socket: Socket): void {
    const session = this.hsm.openSession(socket.localPort === CLIENT_PORT)
    const connection = { socket, session, caller: callerOf(socket), isMuted: false }
    let hasQuit = false
    this.#sockets.add(socket)
    // Clients may disconnect at any time.
    socket.on('error', () => undefined)
    socket.on('close', () => {
      this.#sockets.delete(socket)
      const { killedSessionMs } = this.hsm.rules
      if (hasQuit || killedSessionMs === 0) this.hsm.closeSession(session)
      else void delay(killedSessionMs).then(() => this.hsm.closeSession(session))
    })
    this.#enqueue('connect', () => this.#greet(connection))
    readJsonLines<HsmRequest | QuitNotice>(socket, (request) => {
      if (request.op === 'quit') hasQuit = true
      else this.#enqueue(request.op, () => this.#answer(connection, request))
    })
  }

  #greet(connection: Connection): void {
    if (this.#losesMessage(connection)) return
    this.#count('connect')
    const fault = this.faults.trigger('connect', null)
    if (fault?.kind === 'drop' || fault?.kind === 'refuse') connection.socket.destroy()
    else if (fault) connection.isMuted = true
    this.#reply(connection, this.#hello())
  }

  #answer(connection: Connection, request: HsmRequest): void {
    const { socket, session } = connection
    // A silent HSM doesn't execute requests either.
    if (this.#losesMessage(connection) || this.faults.has('silent')) return
    this.#count(request.op)
    const fault = this.faults.trigger(request.op, 'type' in request ? userMapKey(request) : null)
    switch (fault?.kind) {
      case 'refuse':
        this.#reply(connection, refused(STATUS.refusedByFault))
        break
      case 'refuse-login':
        this.#reply(connection, this.#refuseLogin(request, fault))
        break
      case 'drop':
        if (fault.executes) this.#execute(session, request)
        socket.destroy()
        break
      case 'die-after':
        connection.isMuted = true
        this.#execute(session, request)
        break
      case 'late':
        connection.isMuted = true
        afterClose(socket, () => delay(fault.ms).then(() => this.#execute(session, request)))
        break
      default:
        this.#reply(connection, this.#execute(session, request))
    }
  }

  #reply({ socket, isMuted }: Connection, document: object): void {
    if (!isMuted && !this.faults.has('silent')) sendJsonLine(socket, document)
  }

  #refuseLogin(request: HsmRequest, { counted }: ConnectionFault): object {
    const user = counted && request.op === 'login' && this.hsm.find(request)
    return user ? this.hsm.failLogin(user) : refused(STATUS.loginFailure)
  }

  #hello(): HsmHello {
    const { hsmId, hsm, faults, cluster, options } = this
    return {
      hsmId,
      limited: faults.has('limited'),
      enforcesMtls: hsm.conditions.enforcesMtls,
      hsmType: hsm.hsmType,
      mode: cluster.mode,
      peers: options.peers(),
    }
  }

  #execute(session: Session, request: HsmRequest): object {
    const limited = this.faults.has('limited')
    if (request.op === 'e2e') return { ok: true, limited }
    if (limited && request.op !== 'list') return refused(STATUS.limited)
    return handleRequest(this.hsm, session, request)
  }

  /**
   * Queues an operation, to run after its latency. An HSM runs one operation at a time, in the
   * order of arrival.
   */
  #enqueue(operation: Operation, run: () => void): void {
    const ms = this.options.latencyMs[operation] + this.faults.delayMs
    this.#queue = this.#queue.then(async () => {
      if (ms > 0) await delay(ms)
      run()
    })
  }

  #count(operation: Operation): void {
    this.operationCounts.set(operation, (this.operationCounts.get(operation) ?? 0) + 1)
  }
}

/**
 * Returns the IPv4-mapped address, such as `::ffff:7f10:a`. Loopback has no other IPv6 addresses,
 * except `::1`.
 */
function toMappedIpv6(ipv4: string): string {
  const [a = 0, b = 0, c = 0, d = 0] = ipv4.split('.').map(Number)
  return `::ffff:${((a << 8) | b).toString(16)}:${((c << 8) | d).toString(16)}`
}

function callerOf({ remoteAddress }: Socket): string | null {
  return remoteAddress?.replace('::ffff:', '') ?? null
}

function afterClose(socket: Socket, run: () => void): void {
  if (socket.destroyed) run()
  else socket.setMaxListeners(0).once('close', run)
}
