// Node preloads this into lockstep. At the end, it prints what that process has used.
import { subscribe } from 'node:diagnostics_channel'
import type { ClientRequest } from 'node:http'

/** The last line of lockstep's stderr, as JSON. The utilities aren't included. */
export interface Usage {
  readonly megabytes: number
  /** The operation of each request to AWS, such as `PutSecretValue`; empty if it names none. */
  readonly requests: readonly string[]
}

const requests: string[] = []

subscribe('http.client.request.start', (message) => {
  const { request } = message as { request: ClientRequest }
  const target = String(request.getHeader('x-amz-target') ?? '')
  requests.push(target.slice(target.indexOf('.') + 1))
})

process.on('exit', () => {
  const usage: Usage = { megabytes: Math.round(process.resourceUsage().maxRSS / 1024), requests }
  process.stderr.write(`\n${JSON.stringify(usage)}`)
})
