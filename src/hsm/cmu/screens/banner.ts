/** What the utility printed before its first prompt. Servers are named by their addresses. */
export interface Banner {
  readonly connected: readonly string[]
  readonly failed: readonly string[]
  /** The server that it's still connecting to. It connects to one after the other. */
  readonly connecting: string | null
  /** It runs without the secure channel to the HSM. */
  readonly limited: boolean
}

const CONNECTING = /^\s*Connecting to server '[^']*': hostname '([^']*)'/gm
const CONNECTED = /^\s*Connected to server '[^']*': hostname '([^']*)', port \d+/gm
const FAILED = /^\s*Connection to server ([^\s(]+)\s*(?:\(([^)]*)\))? on port \d+ failed/gm
const LIMITED = /limited commands mode|E2E Session failed|Enabling E2E failed/

/** Source: AWS CloudHSM User Guide, getting started; an older page for the failure; public transcripts for limited mode. */
export const parseBanner = (text: string): Banner => {
  const addresses = (pattern: RegExp) => [...text.matchAll(pattern)].map((match) => match[2] ?? match[1] ?? '')
  const connected = addresses(CONNECTED)
  const failed = addresses(FAILED)
  const connecting = addresses(CONNECTING).find((address) => ![...connected, ...failed].includes(address)) ?? null
  return { connected, failed, connecting, limited: LIMITED.test(text) }
}
