import { X509Certificate } from 'node:crypto'
import { accessSync, constants, existsSync, readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { LockstepError } from '../../core/errors/errors.js'
import { isoTime } from '../../core/io/clock.js'
import type { Cluster } from '../../core/model/cluster.js'
import { fileError, isOversized, oversizedError } from '../../core/os/files.js'
import { formatDay } from '../../core/text/format.js'
import { tryOrNull } from '../../core/try-or-null.js'

/** The default CA file of both utilities. Source: AWS CloudHSM User Guide, `activate-cluster`. */
export const DEFAULT_CA_FILE = '/opt/cloudhsm/etc/customerCA.crt'

/**
 * The client certificate that AWS's package installs with CMU. In version 3.4.4, the last one, it
 * expired on 2026-01-31, and CMU loads it all the same. So its date explains no failure.
 */
export const PACKAGED_CLIENT_CERTIFICATE = '/opt/cloudhsm/etc/client.crt'

const PEM =
  /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]+-----END (?:TRUSTED |X509 )?CERTIFICATE-----/g

/** The files that a utility needs to connect to a cluster. All paths are absolute. */
export interface Certificates {
  /** The certificate of the CA that issued the cluster's certificate. */
  readonly caFile: string
  /** The other files, such as a private key for mutual TLS, by the name of their setting. */
  readonly files: Readonly<Record<string, string>>
}

/** Makes a path that appears in a client config absolute. */
export type LocateFile = (path: string) => string

/** Picks the settings whose names match `keys`, and returns them with their paths made absolute. */
export function filePathsIn(
  settings: object,
  keys: RegExp,
  locate: LocateFile,
): Certificates['files'] {
  const files: Record<string, string> = {}
  for (const [key, path] of Object.entries(settings)) {
    if (keys.test(key) && typeof path === 'string' && path !== '') files[key] = locate(path)
  }
  return files
}

/**
 * Checks that a cluster's files can be read, that no certificate but AWS's own has expired, and
 * that the CA issued the cluster's certificate. Returns the first problem, or null.
 */
export function findCertificateFault(
  { caFile, files }: Certificates,
  cluster: Cluster | undefined,
  now: number,
): LockstepError | null {
  for (const path of [caFile, ...Object.values(files)].filter(isOnThisHost)) {
    try {
      accessSync(path, constants.R_OK)
    } catch (error) {
      return fileError(error, 'read', path).appendRemedy(
        "The utility needs this file. If it's elsewhere, correct its path in the host's client config.",
      )
    }
    if (isOversized(path)) return oversizedError(path)
  }
  for (const path of Object.values(files).filter(isOnThisHost)) {
    if (path === PACKAGED_CLIENT_CERTIFICATE) continue
    const [clientCertificate] = readChain(path)
    if (clientCertificate === undefined || Date.parse(clientCertificate.validTo) > now) continue
    const day = formatDay(isoTime(Date.parse(clientCertificate.validTo)))
    const message = `this host's own certificate ${path} expired on ${day}`
    return new LockstepError('CLIENT_CONFIG_UNUSABLE', message)
  }
  if (!isOnThisHost(caFile)) return null
  if (checkIssuer(caFile, cluster) === false) {
    return wrongCaError(`${caFile} didn't issue the certificate of ${cluster?.clusterId}`)
  }
  const expiry = readCaExpiry(caFile, cluster)
  if (expiry === null) return wrongCaError(`${caFile} has no PEM certificate`)
  return Date.parse(expiry) <= now
    ? wrongCaError(`${caFile} expired on ${formatDay(expiry)}`)
    : null
}

/**
 * Returns when the CA certificate for a cluster expires (ISO 8601), or null if the file has no such
 * certificate. The file may also contain other clusters' CAs, which are ignored, and a renewed CA,
 * in which case the latest expiry counts.
 */
export function readCaExpiry(path: string, cluster: Cluster | undefined): string | null {
  const times = readChain(path)
    .filter((ca) => cluster?.certificate === undefined || hasIssued([ca], cluster.certificate))
    .map(({ validTo }) => Date.parse(validTo))
  return times.length === 0 ? null : isoTime(Math.max(...times))
}

/**
 * Tells whether a CA in this file issued the cluster's certificate. Returns null if the file or the
 * cluster's certificate can't be read.
 */
export function checkIssuer(path: string, cluster: Cluster | undefined): boolean | null {
  const certificate = cluster?.certificate
  if (certificate === undefined) return null
  const chain = readChain(path)
  return chain.length > 0 ? hasIssued(chain, certificate) : null
}

/**
 * Tells whether a file can be expected on this host. That is false only for a file in
 * /opt/cloudhsm/etc on a host without that folder. The utility is then the simulator's, or runs in
 * a container or elsewhere.
 */
function isOnThisHost(path: string): boolean {
  const folder = dirname(DEFAULT_CA_FILE)
  return dirname(path) !== folder || existsSync(folder)
}

function wrongCaError(message: string): LockstepError {
  return new LockstepError(
    'CLIENT_CONFIG_UNUSABLE',
    message,
    "It must be the certificate of the CA that signed the source cluster's request (customerCA.crt), or the root of that CA's chain.",
  )
}

/** Reads the certificates in a PEM file. Returns none if the file is missing, oversized or damaged. */
function readChain(path: string): readonly X509Certificate[] {
  if (isOversized(path)) return []
  const pems = tryOrNull(() => readFileSync(path, 'utf8').match(PEM)) ?? []
  return tryOrNull(() => pems.map((pem) => new X509Certificate(pem))) ?? []
}

/** Tells whether a chain has the issuer of a cluster's certificate, or that certificate itself. */
function hasIssued(chain: readonly X509Certificate[], pem: string): boolean {
  const certificate = new X509Certificate(pem)
  return chain.some(
    (ca) =>
      certificate.fingerprint256 === ca.fingerprint256 ||
      (certificate.checkIssued(ca) && certificate.verify(ca.publicKey)),
  )
}
