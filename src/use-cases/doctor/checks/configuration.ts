import type { Check } from '../check.js'
import { ok, skipped } from '../finding.js'

/** Whether the client config can be read, and lists what AWS reports if cloudhsm-cli accepts no other. */
export const checkConfiguration: Check = async ({ host, found, installed }) => {
  const { roster, utility } = await found
  const fixed = (await installed.catch(() => null))?.fixedConfig ?? null
  if (fixed === null) {
    const config = utility === null ? null : await host.clientConfig(utility)
    if (config === null) return [skipped('configuration', 'none is needed: a rotation makes its own')]
    return [ok('configuration', "can be read; a rotation uses its settings with AWS's list of HSMs")]
  }
  if (roster.length === 0) {
    return [
      skipped(fixed, 'is what this cloudhsm-cli reads, and no cluster is named that it should list', [
        '--source CLUSTER --destination CLUSTER',
      ]),
    ]
  }
  await host.requireFixedConfig(fixed, roster)
  return [ok(fixed, 'lists the HSMs that AWS reports, and this cloudhsm-cli reads no other')]
}
