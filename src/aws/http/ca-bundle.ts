import { readFile } from 'node:fs/promises'
import { createSecureContext, type SecureContext } from 'node:tls'
import { formatFileError } from '../../host/files/file-error.js'
import { absolutePath } from '../../host/folders.js'
import { NoAccess } from '../failure.js'
import { settingsOf } from '../profiles.js'

/** The only certificate authorities to trust, for AWS and for a proxy. */
export interface CaBundle {
  readonly file: string
  /** The setting that names the file, for messages. */
  readonly setting: string
  readonly context: SecureContext
}

/** Reads each file once: parsing hundreds of certificates is slow, and all Regions need them. */
export class CaBundles {
  readonly #contexts = new Map<string, Promise<SecureContext>>()

  /**
   * Reads `AWS_CA_BUNDLE`, or else the profile's `ca_bundle`, as the AWS CLI does. It returns null
   * if neither is set.
   * @throws {NoAccess}
   */
  async read(profile: string | null, env: NodeJS.ProcessEnv): Promise<CaBundle | null> {
    const file = env['AWS_CA_BUNDLE'] || (await settingsOf(profile, env))['ca_bundle']
    if (!file) return null
    const setting = env['AWS_CA_BUNDLE'] ? 'AWS_CA_BUNDLE' : "the profile's ca_bundle"
    const context = this.#contexts.get(file) ?? readContext(file, setting)
    this.#contexts.set(file, context)
    return { file, setting, context: await context }
  }
}

const readContext = async (file: string, setting: string): Promise<SecureContext> => {
  let reason = 'contains no certificate'
  try {
    const ca = await readFile(absolutePath(file), 'utf8')
    if (/-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/.test(ca)) return createSecureContext({ ca })
  } catch (error) {
    const isFromTls = String((error as NodeJS.ErrnoException).code).startsWith('ERR_')
    reason = isFromTls ? 'contains an invalid certificate' : formatFileError(error)
  }
  throw new NoAccess(`the CA bundle ${file} ${reason}`, [`Correct ${setting}, or remove it.`], {
    name: 'Error',
  })
}
