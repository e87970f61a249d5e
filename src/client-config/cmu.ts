import { type HsmAddresses, hasAddress } from '../clusters/cluster.js'
import type { ClusterId } from '../common/ids.js'
import type { CmuConfigDocument } from './schemas.js'

type CmuServer = CmuConfigDocument['servers'][number]

export const CMU_PORT = 2225

/**
 * What AWS's configure tool writes on Linux, for one server. The keys come from files that it
 * wrote. Source of the paths: AWS CloudHSM User Guide, `cloudhsm_mgmt_util-getting-started`.
 */
export const CMU_DEFAULTS: CmuConfigDocument = {
  scard: { certificate: 'cert-sc', enable: 'no', pkey: 'pkey-sc', port: CMU_PORT },
  servers: [
    {
      CAfile: '',
      CApath: '/opt/cloudhsm/etc/certs',
      certificate: '/opt/cloudhsm/etc/client.crt',
      e2e_encryption: { enable: 'yes', owner_cert_path: '/opt/cloudhsm/etc/customerCA.crt' },
      enable: 'yes',
      hostname: '',
      name: '',
      pkey: '/opt/cloudhsm/etc/client.key',
      port: CMU_PORT,
      server_ssl: 'yes',
      ssl_ciphers: '',
    },
  ],
}

/**
 * A client config for a session with exactly these HSMs, at the addresses that lockstep knows them
 * by.
 */
export const cmuSessionConfig = (
  base: CmuConfigDocument,
  hsms: readonly HsmAddresses[],
): CmuConfigDocument => ({
  ...base,
  servers: hsms.map(
    (hsm) =>
      base.servers.find(({ hostname }) => hostname === hsm.eniIp) ??
      newServer(hsm, base.servers[0]),
  ),
})

/**
 * CMU's file names no clusters, so it lists exactly these HSMs. A new HSM gets the settings of its
 * cluster.
 */
export const updatedCmuConfig = (
  hsmsByCluster: ReadonlyMap<ClusterId, readonly HsmAddresses[]>,
  existing = CMU_DEFAULTS,
): CmuConfigDocument => {
  const serverOf = (hsms: readonly HsmAddresses[]) =>
    existing.servers.find(({ hostname }) => hsms.some((hsm) => hasAddress(hsm, hostname)))
  const servers = [...hsmsByCluster.values()].flatMap((hsms) =>
    hsms.map((hsm) => serverOf([hsm]) ?? newServer(hsm, serverOf(hsms) ?? existing.servers[0])),
  )
  return { ...existing, servers }
}

const newServer = ({ eniIp }: HsmAddresses, template: CmuServer | undefined): CmuServer => ({
  ...template,
  hostname: eniIp,
  name: eniIp,
  port: template?.port ?? CMU_PORT,
})
