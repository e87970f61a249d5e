import { X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import type { Cluster } from '../clusters/cluster.js'
import { tryOrNull } from '../common/errors.js'

/** Both utilities have this default. Source: AWS CloudHSM User Guide, `activate-cluster`. */
export const DEFAULT_CA_FILE = '/opt/cloudhsm/etc/customerCA.crt'

const PEM =
  /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END (?:TRUSTED |X509 )?CERTIFICATE-----/g

/**
 * Tells whether a CA file issued a cluster's certificate. It returns null if either can't be read.
 */
export function checkIssuer(path: string, cluster: Cluster | undefined): boolean | null {
  const certificate = cluster?.certificate
  if (certificate === undefined) return null
  const chain = tryOrNull(() => parseChain(readFileSync(path, 'utf8')))
  return chain?.length ? hasIssued(chain, certificate) : null
}

/** Parses the certificates of a CA file. It throws if one is damaged. */
export function parseChain(text: string): readonly X509Certificate[] {
  return (text.match(PEM) ?? []).map((pem) => new X509Certificate(pem))
}

/** Tells whether a chain has the issuer of a cluster's certificate, or that certificate itself. */
function hasIssued(chain: readonly X509Certificate[], pem: string): boolean {
  const issued = new X509Certificate(pem)
  return chain.some(
    (ca) =>
      issued.fingerprint256 === ca.fingerprint256 ||
      (issued.checkIssued(ca) && issued.verify(ca.publicKey)),
  )
}
