import { existsSync } from 'node:fs'
import { checkIssuer, DEFAULT_CA_FILE, parseChain } from '../client-config/certificates.js'
import { inheritFrom } from '../client-config/config-file.js'
import type { UtilityName } from '../clusters/choose-utility.js'
import type { Cluster } from '../clusters/cluster.js'
import { isoTime } from '../common/clock.js'
import { LockstepError, tryOrNull } from '../common/errors.js'
import { readText } from '../common/files.js'
import { formatDay } from '../common/text.js'
import type { OpenFamily } from '../family/family.js'
import { installedConfig } from '../hsm/installation.js'

/**
 * Checks that the CA file that a session would use is valid, and has issued the cluster's certificate.
 * @returns what was seen
 * @throws {LockstepError} `FILE_UNUSABLE`, `CLIENT_CONFIG_UNUSABLE`
 */
export async function checkCertificate(
  family: OpenFamily,
  utility: UtilityName,
  cluster: Cluster,
  listed: readonly Cluster[],
): Promise<string> {
  const { settings, aws, clock } = family
  const config = await installedConfig(utility, settings.clientConfig)
  const known = { family: settings.members.map(({ clusterId }) => clusterId), listed }
  const { caFile, wrongCaFile } = inheritFrom(config, cluster, known)
  const path = wrongCaFile ?? caFile
  if (path === DEFAULT_CA_FILE && (await aws.isSimulated(family.placeOf(cluster.region))))
    return 'the simulator needs none'
  if (!existsSync(path)) throw unusable(`${path} is missing`)

  const text = await readText(path)
  const chain = tryOrNull(() => parseChain(text)) ?? []
  if (chain.length === 0) throw unusable(`${path} has no PEM certificate`)
  if (checkIssuer(path, cluster) === false)
    throw unusable(`${path} didn't issue the certificate of ${cluster.clusterId}`)
  const until = Math.min(...chain.map(({ validTo }) => Date.parse(validTo)))
  const day = formatDay(isoTime(until))
  if (until <= clock.now()) throw unusable(`${path} expired on ${day}`)
  return `${path} expires on ${day}`
}

function unusable(message: string): LockstepError {
  return new LockstepError('CLIENT_CONFIG_UNUSABLE', message, {
    hints: [
      "It must be the certificate of the CA that signed the source cluster's request (customerCA.crt).",
    ],
  })
}
