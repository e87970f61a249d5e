import { HttpRequest } from '@smithy/core/protocols'
import type { RegionName } from '../common/ids.js'
import { toFailure } from './failure.js'
import { AwsHttpHandler } from './http/handler.js'

const PATIENCE = { connectionTimeout: 5_000, requestTimeout: 5_000 }

/**
 * How far the clock of AWS is ahead of ours, in milliseconds and to a second or so: each of its answers says what time it
 * is, also one to an unsigned request.
 * @throws {ApiFailure}
 */
export const clockAhead = async (region: RegionName, endpointUrl?: string): Promise<number> => {
  const { protocol, hostname, port } = new URL(endpointUrl ?? `https://cloudhsmv2.${region}.amazonaws.com`)
  const handler = new AwsHttpHandler(null, process.env, PATIENCE)
  const sentAt = Date.now()
  try {
    const headers = { host: port === '' ? hostname : `${hostname}:${port}` }
    const request = new HttpRequest({ protocol, hostname, ...(port !== '' && { port: Number(port) }), headers })
    const { response } = await handler.handle(request)
    const said = Date.parse(response.headers['date'] ?? '')
    if (Number.isNaN(said)) throw new Error(`the answer of ${hostname} does not say what time it is`)
    // It counts whole seconds, and was made somewhere between question and answer.
    return said + 500 - (sentAt + Date.now()) / 2
  } catch (error) {
    throw toFailure(error)
  } finally {
    handler.destroy()
  }
}
