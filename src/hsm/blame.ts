import { whyNoConnection } from './port-probe.js'
import { type HsmEndpoint, type Target, type Where, whereOf } from './target.js'

/** Where a failure is, if one of these targets caused it. An HSM is named only if it's the only suspect. */
export const whereAmong = (suspects: readonly Target[]): Where => {
  const [first] = suspects
  if (first === undefined) throw new Error('a failure needs a target')
  const isOneHsm = suspects.length === 1 && first.id !== first.clusterId
  return isOneHsm ? whereOf(first) : { ...whereOf(first), hsmIds: [] }
}

/** The first of these targets with HSMs that don't accept connections, reduced to those HSMs. */
export const findUnreachable = async (targets: readonly Target[], port: number): Promise<Target | undefined> => {
  const probe = async (hsm: HsmEndpoint) => ((await whyNoConnection(hsm.eniIp, port)) === null ? [] : [hsm])
  const probed = await Promise.all(
    targets.map(async (target) => ({ ...target, hsms: (await Promise.all(target.hsms.map(probe))).flat() })),
  )
  return probed.find(({ hsms }) => hsms.length > 0)
}

/** For example `hsm-abc (eu-west-1, 10.0.1.10)`. */
export const formatHsms = ({ hsms, region }: Target): string =>
  hsms.map(({ hsmId, eniIp }) => `${hsmId} (${region}, ${eniIp})`).join(', ')
