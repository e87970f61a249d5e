import { timingSafeEqual } from 'node:crypto'
import { createServer, type Server } from 'node:net'
import type { SnsMessage } from '../aws/sts-and-sns.js'
import { type SimulatorError, toSimulatorError } from '../errors.js'
import type { FaultRequest } from '../faults/catalog.js'
import type { LoginCounts } from '../hsm/hsm.js'
import type { Operation } from '../hsm/protocol.js'
import type { User, UserName } from '../hsm/user.js'
import { readJsonLines, sendJsonLine } from '../network.js'
import { applyFault } from './apply-fault.js'
import type { Shells } from './shells.js'
import type { Simulator } from './simulator.js'

/** What a command of `lockstep-sim` asks of the running simulator. */
export type ControlRequest =
  | { readonly command: 'ping' }
  | { readonly command: 'shell'; readonly host: string | null }
  | { readonly command: 'state'; readonly counters: boolean }
  | { readonly command: 'check'; readonly user: UserName; readonly password: string }
  | { readonly command: 'fault'; readonly request: FaultRequest }

/** The answer to a `ControlRequest`. */
export type ControlReply =
  | { readonly ok: true; readonly result: unknown }
  | {
      readonly ok: false
      readonly error: Pick<SimulatorError, 'code' | 'message' | 'suggestions' | 'exitCode'>
    }

/** The JSON of `lockstep-sim state`. Without counters, it changes only if the HSMs do. */
export interface FleetState {
  readonly hsms: readonly {
    readonly hsmId: string
    readonly clusterId: string
    readonly region: string
    readonly eniIp: string
    readonly users: readonly (Pick<User, 'id' | 'type' | 'name' | 'failures' | 'locked'> & {
      sessions: number
    })[]
    /** By `TYPE:name`; only with counters. */
    readonly logins?: Readonly<Record<string, LoginCounts>>
    /** Only with counters. */
    readonly operations?: Readonly<Partial<Record<Operation, number>>>
  }[]
  /** Omitted if nothing was published. */
  readonly messages?: readonly SnsMessage[]
}

/** The JSON of `lockstep-sim check`. `match` is null if the HSM doesn't have the user. */
export interface PasswordCheck {
  readonly hsms: readonly {
    readonly hsmId: string
    readonly clusterId: string
    readonly match: boolean | null
  }[]
}

/** What the requests act on. */
export interface Controlled {
  readonly simulator: Simulator
  readonly shells: Shells
}

/**
 * Creates the server for `control-client.ts`. It answers only requests with the token.
 * @param getControlled returns null until the simulator is ready
 */
export function createControlServer(token: string, getControlled: () => Controlled | null): Server {
  return createServer((socket) => {
    socket.on('error', () => undefined)
    readJsonLines<ControlRequest & { token: unknown }>(socket, async (request) => {
      const controlled = getControlled()
      if (!controlled || !isSameToken(String(request.token), token)) return void socket.destroy()
      try {
        sendJsonLine(socket, {
          ok: true,
          result: await execute(controlled, request),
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

function execute({ simulator, shells }: Controlled, request: ControlRequest): unknown {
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
