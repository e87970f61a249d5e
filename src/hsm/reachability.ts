import { connect } from 'node:net'
import type { HsmEndpoint } from '../clusters/cluster.js'
import { type Target, type Where, whereOf } from './target.js'

const WAIT_MS = 3_000

const REASONS: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'refuses connections',
  EHOSTUNREACH: 'has no route from this host',
  ENETUNREACH: 'has no route from this host',
}

/**
 * Opens a TCP connection and closes it at once.
 * @returns why that failed, as the end of a sentence; null if it worked
 */
export const whyNoConnection = (host: string, port: number): Promise<string | null> =>
  new Promise((resolve) => {
    const socket = connect({ host, port, timeout: WAIT_MS })
    const end = (reason: string | null) => {
      socket.destroy()
      resolve(reason)
    }
    socket.once('connect', () => end(null))
    // If this process was frozen, the timer fires before a connection that is ready is seen.
    socket.once('timeout', () => setImmediate(end, `doesn't answer within ${WAIT_MS / 1000} s`))
    socket.on('error', ({ code = '' }: NodeJS.ErrnoException) =>
      end(REASONS[code] ?? `can't be reached (${code})`),
    )
  })

/**
 * Where a failure is, if one of these targets caused it. An HSM is named only if it's the only
 * suspect.
 */
export const whereAmong = (suspects: readonly Target[]): Where => {
  const [first] = suspects
  if (first === undefined) throw new Error('a failure needs a target')
  const isOneHsm = suspects.length === 1 && first.id !== first.clusterId
  return isOneHsm ? whereOf(first) : { ...whereOf(first), hsmIds: [] }
}

/** The first of these targets with HSMs that don't accept connections, reduced to those HSMs. */
export const findUnreachable = async (
  targets: readonly Target[],
  port: number,
): Promise<Target | undefined> => {
  const probe = async (hsm: HsmEndpoint) =>
    (await whyNoConnection(hsm.eniIp, port)) === null ? [] : [hsm]
  const probed = await Promise.all(
    targets.map(async (target) => ({
      ...target,
      hsms: (await Promise.all(target.hsms.map(probe))).flat(),
    })),
  )
  return probed.find(({ hsms }) => hsms.length > 0)
}

/** For example `hsm-abc (eu-west-1, 10.0.1.10)`. */
export const formatHsms = ({ hsms, region }: Target): string =>
  hsms.map(({ hsmId, eniIp }) => `${hsmId} (${region}, ${eniIp})`).join(', ')
