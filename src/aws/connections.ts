import type { Pluggable } from '@smithy/types'
import { getOrCreate } from '../core/collections.js'
import type { RegionName } from '../core/ids.js'
import { isoTime } from '../core/io/clock.js'
import type { Io } from '../core/io/io.js'
import type { AwsScope } from './aws.js'
import { RequestTimeoutError } from './errors.js'
import { HttpHandler, REQUEST_TIMEOUT_MS } from './http-handler.js'
import { type AwsService, findEndpoint, profileName } from './profiles.js'

/**
 * How many times the SDK tries a request, unless `AWS_MAX_ATTEMPTS` or the profile overrides it.
 */
const ATTEMPTS = 3

/**
 * What all AWS clients of a run share, including those that sign in: the HTTP handlers, and a
 * record of which endpoints answer.
 */
export class AwsConnections {
  readonly #handlers = new Map<string, Promise<HttpHandler>>()
  readonly #reportedWaits = new Set<string>()
  /**
   * For each service and Region: `answered` once a call has succeeded in this run, or the error of
   * a call that timed out before any had succeeded.
   */
  readonly #endpoints = new Map<string, 'answered' | Error>()

  constructor(
    private readonly io: Io,
    private readonly timedOutRegions: ReadonlySet<RegionName>,
  ) {}

  /** Returns the constructor options for an SDK client, except for its credentials. */
  async optionsFor(service: AwsService, scope: AwsScope) {
    const profile = profileName(scope)
    const endpoint = await findEndpoint(service, scope)
    const handler = getOrCreate(this.#handlers, profile, () => HttpHandler.open(scope, this.io))
    return {
      profile,
      region: scope.region,
      requestHandler: await handler,
      ignoreConfiguredEndpointUrls: true,
      // The SDK rejects the FIPS and dual-stack settings if there is a custom endpoint. The AWS CLI
      // ignores them in that case, so do the same.
      ...(endpoint && { endpoint, useFipsEndpoint: false, useDualstackEndpoint: false }),
    }
  }

  /**
   * Returns an SDK plugin that reports slow calls as waits. If an endpoint times out without
   * ever having answered, the plugin fails later calls to it at once.
   */
  timeoutPlugin<Input extends object, Output extends object>({
    region,
  }: AwsScope): Pluggable<Input, Output> {
    return {
      applyToStack: (stack) =>
        stack.add(
          (next, { clientName }) =>
            (args) =>
              this.#unlessUnreachable(`${clientName} ${region}`, () =>
                this.#reportWait(region, next(args)),
              ),
        ),
    }
  }

  /**
   * Makes a call, unless the endpoint has timed out before and has never answered. In that case,
   * rethrows the earlier timeout. An endpoint that has answered once is always called again, so
   * that a password change survives a short outage.
   *
   * So a Region that is down from the start delays a command once, by about 30 seconds. If it goes
   * down during the command, each further family may wait for it again.
   */
  async #unlessUnreachable<T>(endpoint: string, call: () => Promise<T>): Promise<T> {
    const status = this.#endpoints.get(endpoint)
    if (status instanceof Error) throw status
    try {
      const response = await call()
      this.#endpoints.set(endpoint, 'answered')
      return response
    } catch (error) {
      if (error instanceof RequestTimeoutError && !this.#endpoints.has(endpoint))
        this.#endpoints.set(endpoint, error)
      throw error
    }
  }

  /**
   * Awaits a call, and reports a wait if it takes longer than `REQUEST_TIMEOUT_MS`. Only one wait
   * at a time is reported for each Region.
   */
  async #reportWait<T>(region: RegionName, call: Promise<T>): Promise<T> {
    const what = `AWS in ${region}`
    const until = isoTime(Date.now() + ATTEMPTS * REQUEST_TIMEOUT_MS)
    let isReported = false
    const timer = setTimeout(() => {
      if (this.#reportedWaits.has(what) || this.timedOutRegions.has(region)) return
      this.#reportedWaits.add(what)
      isReported = true
      this.io.report({ type: 'wait-started', what, until })
    }, REQUEST_TIMEOUT_MS)
    try {
      return await call
    } finally {
      clearTimeout(timer)
      if (isReported) {
        this.#reportedWaits.delete(what)
        this.io.report({ type: 'wait-ended', what })
      }
    }
  }
}
