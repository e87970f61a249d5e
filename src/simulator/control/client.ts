import { readFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { quote } from 'shlex'
import { SimulatorError } from '../core/errors.js'
import { readJsonLines, sendJsonLine } from '../core/network.js'
import type { FaultReport, FaultRequest } from '../faults/catalog.js'
import type { UserName } from '../hsm/user.js'
import type {
  ControlFile,
  ControlReply,
  ControlRequest,
  FleetState,
  PasswordCheck,
  ShellEnvironment,
} from './protocol.js'

// Every request throws `NOT_RUNNING` if no simulator runs in the folder.

/** Returns the path of a simulator's `ControlFile`. */
export function controlPath(dir: string): string {
  return join(dir, 'control.json')
}

/** Returns the error for a folder without a running simulator. */
export function notRunningError(dir: string): SimulatorError {
  return new SimulatorError('NOT_RUNNING', `no simulator is running in ${dir}`, [
    `Start one:\n  lockstep-sim start --dir ${quote(dir)}`,
  ])
}

/**
 * Tells whether a simulator answers for this folder. Its files alone don't show that, because a
 * killed simulator leaves them behind.
 */
export function isRunning(dir: string): Promise<boolean> {
  return send<boolean>(dir, { command: 'ping' }).catch(() => false)
}

/** Asks for the users of every HSM. */
export function requestState(dir: string, counters = false): Promise<FleetState> {
  return send(dir, { command: 'state', counters })
}

/** Asks which HSMs have a password, without a login. */
export function requestPasswordCheck(
  dir: string,
  user: UserName,
  password: string,
): Promise<PasswordCheck> {
  return send(dir, { command: 'check', user, password })
}

/** Turns a fault on or off, and resolves once that is in effect. */
export function requestFault(dir: string, request: FaultRequest): Promise<FaultReport> {
  return send(dir, { command: 'fault', request })
}

/**
 * Asks for a host's shell environment, which sets the host up if it's new.
 * @param host null for the default host, whose environment is in the ready line
 */
export function requestShell(dir: string, host: string | null): Promise<ShellEnvironment> {
  return send(dir, { command: 'shell', host })
}

function send<T>(dir: string, request: ControlRequest): Promise<T> {
  return new Promise((resolve, reject) => {
    const { host, port, token } = readControlFile(dir)
    const socket = connect({ host, port }, () => sendJsonLine(socket, { token, ...request }))
    // If the connection closes without a reply, another program has the port now.
    socket.on('close', () => reject(notRunningError(dir)))
    socket.on('error', () => undefined)
    readJsonLines<ControlReply>(socket, (reply) => {
      socket.end()
      if (reply.ok) return resolve(reply.result as T)
      const { code, exitCode, message, suggestions } = reply.error
      reject(new SimulatorError(code, message, suggestions, exitCode))
    })
  })
}

function readControlFile(dir: string): ControlFile {
  try {
    return JSON.parse(readFileSync(controlPath(dir), 'utf8')) as ControlFile
  } catch {
    throw notRunningError(dir)
  }
}
