import type { SnsMessage } from '../aws/sts-and-sns.js'
import type { SimulatorError } from '../core/errors.js'
import type { FaultRequest } from '../faults/catalog.js'
import type { LoginCounts } from '../hsm/hsm.js'
import type { Operation } from '../hsm/protocol.js'
import type { User, UserName } from '../hsm/user.js'

// The messages between the commands of `lockstep-sim` and a running simulator, as lines of JSON.

/** The file that a running simulator writes into its folder, so that commands can reach it. */
export interface ControlFile {
  readonly pid: number
  readonly host: string
  readonly port: number
  readonly token: string
}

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
    /** The login counts by `TYPE:name`. They are included only with `--counters`. */
    readonly logins?: Readonly<Record<string, LoginCounts>>
    /** How often each operation was requested. This is included only with `--counters`. */
    readonly operations?: Readonly<Partial<Record<Operation, number>>>
  }[]
  /** The messages that SNS has received. The key is omitted if there are none. */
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

/** The environment that points the shell of one host at the simulator. */
export interface ShellEnvironment {
  readonly variables: Readonly<Record<string, string>>
  /** The folder with the host's utilities, which belongs on the PATH. */
  readonly folder: string
}
