import { X509Certificate } from 'node:crypto'

/** Both utilities have this default. Source: AWS CloudHSM User Guide, `activate-cluster`. */
export const DEFAULT_CA_FILE = '/opt/cloudhsm/etc/customerCA.crt'

const PEM =
  /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END (?:TRUSTED |X509 )?CERTIFICATE-----/g

/** Parses the certificates of a CA file. It throws if one is damaged. */
export const parseChain = (text: string): readonly X509Certificate[] =>
  (text.match(PEM) ?? []).map((pem) => new X509Certificate(pem))

/** Whether a chain has the issuer of a cluster's certificate, or that certificate itself. */
export const hasIssued = (chain: readonly X509Certificate[], pem: string): boolean => {
  const issued = new X509Certificate(pem)
  return chain.some(
    (ca) =>
      issued.fingerprint256 === ca.fingerprint256 ||
      (issued.checkIssued(ca) && issued.verify(ca.publicKey)),
  )
}
