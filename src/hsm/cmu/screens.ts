// Recognizes CMU's prompts, and parses its startup banner and the reply of `info server`.
import type { HsmId } from '../../core/ids.js'
import { UnexpectedOutputError } from '../api/hsm-client.js'
import { matchLines } from '../pty/output.js'

/**
 * CMU's prompts. Each pattern must match a whole line, because the same words may also appear in an
 * echo, a reply or a user's name.
 * Source: CMU 3.4.4. The patterns also allow the spacing of AWS's guide.
 */
const PROMPTS = {
  global: /^aws-cloudhsm ?> ?$/,
  server: /^server ?(\d{1,4}) ?> ?$/,
  password: /^Enter password: ?$/,
  newPassword: /^Enter new password: ?$/,
  repeatPassword: /^Re-enter (?:new )?password: ?$/,
  /** AWS's guide shows this prompt both on its own line and after a sentence. */
  filename: /^(?:.*\. ?)?Enter filename: ?$/,
  continue: /^\s*Do you want to continue ?\(y\/n\) ?\? ?$/,
  /** What CMU asks after a command has failed on a server. `deleteUser` offers no Ignore. */
  menu: /^\s*Retry\/(?:Ignore\/)?Abort\?\(R\/(?:I\/)?A\): ?$/,
} as const

/** The name of a prompt at which CMU waits for input. */
export type CmuPrompt = keyof typeof PROMPTS

const PROMPT_NAMES = Object.keys(PROMPTS) as CmuPrompt[]

/** Returns the name of the prompt if the line is a prompt, or else null. */
export function findCmuPrompt(line: string): CmuPrompt | null {
  return PROMPT_NAMES.find((name) => PROMPTS[name].test(line)) ?? null
}

/** Returns the server ID in a prompt such as `server0>`, or null in global mode. */
export function serverIdOfPrompt(line: string): number | null {
  const serverId = PROMPTS.server.exec(line)?.[1]
  return serverId === undefined ? null : Number(serverId)
}

/** What CMU prints after `quit`. Version 3.4.4 then disconnects, and sleeps for five seconds. */
export const DISCONNECTING = /disconnecting from servers/

/** What CMU printed before its first prompt. */
interface Banner {
  /**
   * The address of the server that CMU hasn't finished connecting to, if any. CMU connects to one
   * server at a time, and exits at the first that fails.
   */
  readonly connecting: string | null
  /** Whether CMU is in limited commands mode, without the secure channel to the HSM. */
  readonly limited: boolean
}

const CONNECTING = /^Connecting to server '[^']*': hostname '([^']*)'/
const CONNECTED = /^Connected to server '[^']*': hostname '([^']*)', port \d+/
const LIMITED = /limited commands mode|E2E Session failed|Enabling E2E failed/

/**
 * Reads how far CMU has got with its connections.
 * Source: CMU 3.4.4.
 */
export function parseBanner(text: string): Banner {
  const addresses = (pattern: RegExp) => matchLines(text, pattern).map(([, address]) => address)
  const connected = new Set(addresses(CONNECTED))
  const connecting = addresses(CONNECTING).find((address) => !connected.has(address)) ?? null
  return { connecting, limited: LIMITED.test(text) }
}

/** What `info server` shows about the HSM behind a server ID. */
interface ServerInfo {
  readonly hostname: string
  readonly hsmId: HsmId
}

/**
 * Matches a row of `info server`. The columns are ID, name, host name, port, state, partition (the
 * HSM ID) and login state. The state is of no use, since it stays `Connected` after a lost
 * connection.
 */
const ROW = /^\d+\s+\S+\s+(\S+)\s+\d+\s+\S+\s+(hsm-[0-9a-zA-Z]+)\b/

/**
 * Reads the reply of `info server N`.
 * Source: CMU 3.4.4.
 * @throws {UnexpectedOutputError} if no row has an HSM ID
 */
export function parseInfoServer(text: string): ServerInfo {
  const [row] = matchLines(text, ROW)
  if (row === undefined)
    throw new UnexpectedOutputError(`"info server" didn't show which HSM answers`)
  return { hostname: row[1] ?? '', hsmId: (row[2] ?? '') as HsmId }
}
