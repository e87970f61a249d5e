import { existsSync, readFileSync } from 'node:fs'
import type { HsmRequest } from '../../hsm/protocol.js'
import { type HsmReply, refused, STATUS } from '../../hsm/status.js'
import { errorText } from '../../utility/error-text.js'
import { type HsmAddress, HsmConnection } from '../../utility/hsm-connection.js'
import type { UtilityProcess, UtilitySettings } from '../../utility/process.js'
import { ASSUMED_CMU_TEXTS, CMU_TEXTS } from './texts.js'

/** The code that `syncUser` is assumed to print for a lost connection. */
const LOST_CODE = 0xff

interface ServerConfig extends HsmAddress {
  readonly label: string
  readonly ownerCertificate: string
}

/** An enabled entry of the config, and its connection. */
export class CmuServer {
  connection: HsmConnection | null = null
  /**
   * Whether it's in limited commands mode. Assumed: without end-to-end encryption, only `listUsers`
   * works.
   */
  isLimited = false
  /** The user that is logged in, as `name(type)`. */
  loggedInUser: string | null = null
  /** Its ID and label, as result lines show it: `0(10.0.2.9)`. */
  readonly name: string

  constructor(
    readonly id: number,
    readonly config: ServerConfig,
  ) {
    this.name = `${id}(${config.label})`
  }

  /** The ID that the HSM gave, or an empty text if it was never connected. */
  get hsmId(): string {
    return this.connection?.hello.hsmId ?? ''
  }

  /** Tells whether `owner_cert_path` names no file, provided that the switch has it checked. */
  isOwnerCertificateMissing({ ownerCertificateChecked }: UtilitySettings): boolean {
    return ownerCertificateChecked && !existsSync(this.config.ownerCertificate)
  }

  /** Sends a request and returns the reply. A lost connection becomes a refusal. */
  async send<T = object>(request: HsmRequest): Promise<HsmReply<T>> {
    if (this.connection && this.isLimited && !['list', 'e2e'].includes(request.op))
      return refused(STATUS.limited)
    const reply = await this.connection?.request<T>(request)
    return reply ?? refused({ code: LOST_CODE, text: ASSUMED_CMU_TEXTS.connectionLost(this.name) })
  }
}

/**
 * Reads the config. Assumed: entries with `enable: "no"` get no server ID.
 * @returns the servers, or the error message that CMU prints
 */
export function readServers(path: string): readonly CmuServer[] | string {
  try {
    const servers: unknown = JSON.parse(readFileSync(path, 'utf8'))?.servers
    if (!Array.isArray(servers) || servers.length === 0) throw new SyntaxError('no servers')
    return servers.flatMap(parseEntry).map((config, id) => new CmuServer(id, config))
  } catch (error) {
    return error instanceof SyntaxError
      ? ASSUMED_CMU_TEXTS.configMalformed(path, error.message)
      : ASSUMED_CMU_TEXTS.configMissing(path)
  }
}

function parseEntry(entry: Record<string, unknown> | null, index: number): ServerConfig[] {
  const { e2e_encryption: e2e, enable, hostname, name, port } = entry ?? {}
  if (enable === 'no') return []
  if (typeof hostname !== 'string' || hostname === '')
    throw new SyntaxError(`servers[${index}]: no hostname`)
  if (typeof port !== 'number') throw new SyntaxError(`servers[${index}]: no port`)
  const ownerPath = (e2e as { owner_cert_path?: unknown } | undefined)?.owner_cert_path
  const label = typeof name === 'string' && name !== '' ? name : hostname
  return [
    { hostname, label, port, ownerCertificate: typeof ownerPath === 'string' ? ownerPath : '' },
  ]
}

/**
 * Prints the banner, and connects to the servers in the order of the config.
 * @returns false if a failure ends the utility
 */
export async function connectServers(
  proc: UtilityProcess,
  settings: UtilitySettings,
  servers: readonly CmuServer[],
): Promise<boolean> {
  function print(text: string): void {
    proc.stdout.write(text)
  }
  function printError(text: string): void {
    print(errorText(settings, text))
  }
  print(`${settings.ignoringE2eLine ? CMU_TEXTS.ignoringE2e : ''}${CMU_TEXTS.banner}`)
  for (const server of servers) {
    const { hostname, label, port, ownerCertificate } = server.config
    print(`Connecting to server '${label}': hostname '${hostname}', port ${port}...\n`)
    const connection = await connect(proc, server.config, settings)
    if (typeof connection === 'string') {
      printError(
        `Connection to server ${hostname}(${hostname}) on port ${port} failed:${connection}\n`,
      )
      if (!settings.unreachableEndsUtility) continue
      printError(CMU_TEXTS.oneServerFailed)
      return false
    }
    print(`Connected to server '${label}': hostname '${hostname}', port ${port}.\n`)
    server.connection = connection
    server.isLimited = connection.hello.limited || server.isOwnerCertificateMissing(settings)
    if (server.isLimited) printError(CMU_TEXTS.limitedMode(server.name, ownerCertificate))
    else print('\n')
  }
  for (const { connection, isLimited, name } of servers) {
    if (settings.e2eLines && connection?.isOpen && !isLimited) print(CMU_TEXTS.e2eEnabled(name))
  }
  return true
}

/**
 * Opens a connection, or returns the text of the error. CMU can't connect to an hsm2m.medium on any
 * port.
 */
async function connect(
  proc: UtilityProcess,
  address: HsmAddress,
  { connectTimeoutMs, hostAddress }: UtilitySettings,
): Promise<HsmConnection | string> {
  const connection = await HsmConnection.open(proc, address, connectTimeoutMs, hostAddress)
  if (typeof connection === 'string' || connection.hello.hsmType !== 'hsm2m.medium')
    return connection
  connection.close()
  return ASSUMED_CMU_TEXTS.unsupportedHsmType
}
