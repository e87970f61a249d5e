import { startServer } from './servers.js'

/** A running `moto_server`, which is another project's imitation of AWS. */
export interface Moto {
  readonly endpoint: string
  stop(): Promise<unknown>
}

/** Starts moto on a free port. */
export async function startMoto(): Promise<Moto> {
  const args = ['-H', '127.0.0.1', '-p', '0']
  const server = await startServer('moto_server', args, /Running on (http:\S+)/)
  return { endpoint: server.ready[1] ?? '', stop: async () => server[Symbol.asyncDispose]() }
}

/**
 * Calls moto, and returns the body of its answer. moto takes the Region and the service from a
 * signature that it doesn't verify.
 * @param target the action of a service that takes JSON. Without it, `body` is a form.
 * @throws if moto refuses the call
 */
export async function callMoto(
  { endpoint }: Moto,
  { region, service, target }: { region: string; service: string; target?: string },
  body: string,
): Promise<string> {
  const headers = {
    authorization: `AWS4-HMAC-SHA256 Credential=TEST/20260101/${region}/${service}/aws4_request, Signature=0`,
    'content-type': target ? 'application/x-amz-json-1.1' : 'application/x-www-form-urlencoded',
    ...(target && { 'x-amz-target': target }),
  }
  const response = await fetch(endpoint, { method: 'POST', headers, body })
  const answer = await response.text()
  if (!response.ok) throw new Error(`moto refused ${target ?? body}: ${answer}`)
  return answer
}
