import { probeHsm } from '../client-config/addresses.js'
import { type Target, type Where, whereOf } from './target.js'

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

/**
 * Finds the first of these targets with HSMs that accept no connections at any address.
 * @returns the target, reduced to those HSMs. `failures` is null if another HSM of its cluster
 *   answers, since the way there is then open.
 */
export const findUnreachable = async (targets: readonly Target[], port: number) => {
  const probed = await Promise.all(
    targets.flatMap((target) =>
      target.hsms.map(async (hsm) => ({ target, hsm, ...(await probeHsm(hsm, { port })) })),
    ),
  )
  const failed = probed.filter(({ failures }) => failures.length > 0)
  const [first] = failed
  if (first === undefined) return null
  const hsms = failed.filter(({ target }) => target === first.target).map(({ hsm }) => hsm)
  const isOpen = probed.some(
    ({ target, failures }) => target.clusterId === first.target.clusterId && failures.length === 0,
  )
  return { target: { ...first.target, hsms }, failures: isOpen ? null : first.failures }
}

/** For example `hsm-abc (eu-west-1, 10.0.1.10)`. */
export const formatHsms = ({ hsms, region }: Target): string =>
  hsms.map(({ hsmId, eniIp }) => `${hsmId} (${region}, ${eniIp})`).join(', ')
