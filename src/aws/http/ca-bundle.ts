import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { createSecureContext, type SecureContext } from 'node:tls'
import { parseKnownFiles } from '@smithy/core/config'
import { formatFileError } from '../../host/files/file-error.js'
import { NoAccess } from '../failure.js'
import { profileName } from '../profiles.js'

/** The authorities that a certificate of AWS, or of a proxy that opens its answers, may come from. */
export interface Trust {
  readonly file: string
  /** Who names the file, for messages. */
  readonly namedBy: string
  readonly context: SecureContext
}

/** Read once: several Regions share them, and hundreds of certificates take their time. */
const contexts = new Map<string, Promise<SecureContext>>()

/**
 * What `AWS_CA_BUNDLE` names, else `ca_bundle` of the profile: these and no others are trusted then, as by the AWS CLI.
 * @returns null where neither is set and Node's own authorities count
 * @throws {NoAccess} the file cannot be read, or holds no certificate
 */
export const trustOf = async (profile: string | null, env: NodeJS.ProcessEnv): Promise<Trust | null> => {
  const name = profileName(profile, env)
  const fromEnv = env['AWS_CA_BUNDLE']
  const file = fromEnv || (await parseKnownFiles({}))[name]?.['ca_bundle']
  if (!file) return null
  const namedBy = fromEnv ? 'AWS_CA_BUNDLE' : `ca_bundle of profile "${name}"`
  const known = contexts.get(file) ?? readContext(file, namedBy)
  contexts.set(file, known)
  return { file, namedBy, context: await known }
}

const readContext = async (file: string, namedBy: string): Promise<SecureContext> => {
  let why = 'holds no certificate'
  try {
    const ca = await readFile(file.startsWith('~/') ? join(homedir(), file.slice(2)) : file, 'utf8')
    if (/-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/.test(ca)) return createSecureContext({ ca })
  } catch (error) {
    const isOfTls = String((error as NodeJS.ErrnoException).code).startsWith('ERR_')
    why = isOfTls ? 'holds a certificate that cannot be read' : formatFileError(error)
  }
  throw new NoAccess(`${namedBy} names ${file}, which ${why}`, [`correct ${namedBy}, or unset it`], {
    name: 'Error',
  })
}
