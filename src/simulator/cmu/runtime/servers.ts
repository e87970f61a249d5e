import { existsSync, readFileSync } from 'node:fs'
import type { ParseError } from 'jsonc-parser'
import type { HsmRequest } from '../../hsm/protocol.js'
import { type HsmRefusal, type HsmReply, refused, STATUS } from '../../hsm/status.js'
import { errorText } from '../../utility/error-text.js'
import { ERROR_TEXTS, type HsmAddress, HsmConnection } from '../../utility/hsm-connection.js'
import type { UtilityProcess, UtilitySettings } from '../../utility/process.js'
import { CMU_TEXTS, INVALID_LOGIN_TYPE, INVALID_TYPE, READ_FAILED, WRITE_FAILED } from './texts.js'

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
  #hasFoundClosed = false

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
    // CMU itself rejects the type PCO. Such a user goes by CO.
    if ('type' in request && request.type === 'PCO')
      return refused(request.op === 'login' ? INVALID_LOGIN_TYPE : INVALID_TYPE)
    if (this.connection && this.isLimited && !['list', 'e2e'].includes(request.op))
      return refused(STATUS.limited)
    return (
      this.checkConnection() ?? (await this.connection?.request<T>(request)) ?? refused(READ_FAILED)
    )
  }

  /**
   * Returns the failure of a request on a closed connection, or null if it's open. As with TCP, the
   * first request is still sent, and only reading its reply fails.
   */
  checkConnection(): HsmRefusal | null {
    if (this.connection?.isOpen) return null
    const status = this.#hasFoundClosed ? WRITE_FAILED : READ_FAILED
    this.#hasFoundClosed = true
    return refused(status)
  }
}

/**
 * Reads the config. Only an entry with `"enable": "yes"` gets a server ID.
 * @returns the servers, or the error message that CMU prints
 */
export async function readServers(path: string): Promise<readonly CmuServer[] | string> {
  let text: string
  try {
    text = readFileSync(path, 'utf8')
  } catch {
    return CMU_TEXTS.configMissing(path)
  }
  const { servers: entries } = Object(await parseConfig(text))
  if (!Array.isArray(entries)) return CMU_TEXTS.configMalformed(path)
  const servers: CmuServer[] = []
  for (const entry of entries) {
    const { e2e_encryption: e2e, enable = 'no', hostname, name, port } = Object(entry)
    if (enable === 'no') continue
    if (enable !== 'yes') return CMU_TEXTS.invalidEnable
    if (typeof hostname !== 'string' || hostname === '')
      return CMU_TEXTS.keyMissing('hostname', path)
    if (typeof port !== 'number') return CMU_TEXTS.keyMissing('port', path)
    const label = String(name || hostname)
    const ownerCertificate = String(e2e?.owner_cert_path ?? '')
    servers.push(new CmuServer(servers.length, { hostname, label, port, ownerCertificate }))
  }
  return servers.length > 0 ? servers : CMU_TEXTS.noServers
}

/** Parses JSON that may have comments and trailing commas. Returns null if it's invalid. */
async function parseConfig(text: string): Promise<unknown> {
  try {
    return JSON.parse(text)
  } catch {
    // Loading this library for every file would slow down each start.
    const { parse } = await import('jsonc-parser')
    const errors: ParseError[] = []
    const config: unknown = parse(text, errors, { allowTrailingComma: true })
    return errors.length === 0 ? config : null
  }
}

/**
 * Prints the banner, and connects to the servers in the order of the config.
 * @returns false if one of them fails, which ends the utility
 */
export async function connectServers(
  proc: UtilityProcess,
  settings: UtilitySettings,
  servers: readonly CmuServer[],
): Promise<boolean> {
  function print(text: string): void {
    proc.stdout.write(text)
  }
  print(CMU_TEXTS.ignoringE2e.repeat(servers.length) + CMU_TEXTS.banner)
  for (const server of servers) {
    const { hostname, label, port } = server.config
    print(`\nConnecting to server '${label}': hostname '${hostname}', port ${port}...\n`)
    const connection = await connect(proc, server.config, settings)
    if (typeof connection === 'string') {
      print(errorText(settings, explainFailure(server, connection) + CMU_TEXTS.oneServerFailed))
      return false
    }
    print(`Connected to server '${label}': hostname '${hostname}', port ${port}.\n`)
    server.connection = connection
    server.isLimited = connection.hello.limited || server.isOwnerCertificateMissing(settings)
  }
  for (const server of servers) {
    if (server.isLimited) print(errorText(settings, explainLimitedMode(server, settings)))
    else print(CMU_TEXTS.e2eEnabled(server.name))
  }
  return true
}

/**
 * Opens a connection, or returns the text of the error. CMU can't connect to an hsm2m.medium on any
 * port. Assumed: such an HSM closes the connection.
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
  return ERROR_TEXTS.ECONNRESET
}

/** Returns what CMU says about an error of `connect`. It's silent if the HSM has hung up. */
function explainFailure(
  { id, config: { hostname, label, port } }: CmuServer,
  error: string,
): string {
  if (error === ERROR_TEXTS.ECONNRESET) return ''
  if (error === ERROR_TEXTS.ETIMEDOUT) return CMU_TEXTS.handshakeTimedOut(hostname, id)
  return CMU_TEXTS.connectionFailed(label, hostname, port, error)
}

/** Returns what CMU says if it can't set up end-to-end encryption, which it tries twice. */
function explainLimitedMode(server: CmuServer, settings: UtilitySettings): string {
  const [firstTry, secondTry] = server.isOwnerCertificateMissing(settings)
    ? [CMU_TEXTS.ownerCertificateMissing(server.config.ownerCertificate), CMU_TEXTS.e2eSetupFailed]
    : [
        CMU_TEXTS.e2eHandshakeFailed + CMU_TEXTS.e2eFailed(server.name),
        CMU_TEXTS.e2eHandshakeFailed,
      ]
  return `${firstTry}${CMU_TEXTS.limitedMode(server.name)}${secondTry}Enabling E2E failed\n`
}
