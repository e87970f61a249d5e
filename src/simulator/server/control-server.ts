import { timingSafeEqual } from 'node:crypto'
import { createServer, type Server } from 'node:net'
import type {
  ControlReply,
  ControlRequest,
  FleetState,
  PasswordCheck,
} from '../control/protocol.js'
import { toSimulatorError } from '../core/errors.js'
import { readJsonLines, sendJsonLine } from '../core/network.js'
import type { UserName } from '../hsm/user.js'
import { applyFault } from './apply-fault.js'
import type { Shells } from './shells.js'
import type { Simulator } from './simulator.js'

/** The parts of a running simulator that control requests act on. */
export interface ControlContext {
  readonly simulator: Simulator
  readonly shells: Shells
}

/**
 * Creates the server for `control/client.ts`. It answers only requests with the token.
 * @param getContext returns null until the simulator is ready
 */
export function createControlServer(
  token: string,
  getContext: () => ControlContext | null,
): Server {
  return createServer((socket) => {
    socket.on('error', () => undefined)
    readJsonLines<ControlRequest & { token: unknown }>(socket, async (request) => {
      const context = getContext()
      if (!context || !isSameToken(String(request.token), token)) return void socket.destroy()
      try {
        sendJsonLine(socket, {
          ok: true,
          result: await execute(context, request),
        } satisfies ControlReply)
      } catch (error) {
        const { code, exitCode, message, suggestions } = toSimulatorError(error)
        sendJsonLine(socket, {
          ok: false,
          error: { code, exitCode, message, suggestions },
        } satisfies ControlReply)
      }
    })
  })
}

function isSameToken(a: string, b: string): boolean {
  return (
    Buffer.byteLength(a) === Buffer.byteLength(b) && timingSafeEqual(Buffer.from(a), Buffer.from(b))
  )
}

function execute({ simulator, shells }: ControlContext, request: ControlRequest): unknown {
  switch (request.command) {
    case 'ping':
      return true
    case 'shell':
      return shells.open(request.host)
    case 'state':
      return stateOf(simulator, request.counters)
    case 'check':
      return checkPassword(simulator, request.user, request.password)
    case 'fault':
      return applyFault(simulator, request.request)
  }
}

function stateOf({ servers, messages }: Simulator, counters: boolean): FleetState {
  return {
    hsms: servers.map(({ cluster, address, hsm, hsmId, operationCounts }) => ({
      hsmId,
      clusterId: cluster.clusterId,
      region: cluster.region,
      eniIp: address,
      users: hsm.users.map((user) => {
        const { id, type, name, failures, locked } = user
        return { id, type, name, failures, locked, sessions: hsm.sessionCount(user) }
      }),
      ...(counters && {
        logins: Object.fromEntries([...hsm.logins].sort()),
        operations: Object.fromEntries([...operationCounts].sort()),
      }),
    })),
    ...(messages.length > 0 && { messages }),
  }
}

function checkPassword({ servers }: Simulator, user: UserName, password: string): PasswordCheck {
  return {
    hsms: servers.map(({ cluster: { clusterId }, hsm, hsmId }) => ({
      hsmId,
      clusterId,
      match: hsm.matches(user, password),
    })),
  }
}
