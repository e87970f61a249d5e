import { readFile } from 'node:fs/promises'
import { createSecureContext, type SecureContext } from 'node:tls'
import type { ConnectionCause, NamedCaBundle } from '../../common/problems/aws-failure.js'
import { rememberAnswers } from '../../common/shared-answers.js'
import { faultOf } from '../../host/files/file-error.js'
import { absolutePath } from '../../host/folders.js'
import { NoAccess } from '../failure.js'
import { settingsOf } from '../profiles.js'

/** The only certificate authorities to trust, for AWS and for a proxy. */
export interface CaBundle extends NamedCaBundle {
  readonly context: SecureContext
}

/** Reads each file once: parsing hundreds of certificates is slow, and all Regions need them. */
export class CaBundles {
  readonly #askOnce = rememberAnswers()

  /**
   * Reads `AWS_CA_BUNDLE`, or else the profile's `ca_bundle`, as the AWS CLI does. It returns null
   * if neither is set.
   * @throws {NoAccess}
   */
  async read(profile: string | null, env: NodeJS.ProcessEnv): Promise<CaBundle | null> {
    const file = env['AWS_CA_BUNDLE'] || (await settingsOf(profile, env))['ca_bundle']
    if (!file) return null
    const setting = env['AWS_CA_BUNDLE'] ? 'AWS_CA_BUNDLE' : 'ca_bundle'
    const context = await this.#askOnce([file], () => readContext({ file, setting }))
    return { file, setting, context }
  }
}

const readContext = async (caBundle: NamedCaBundle): Promise<SecureContext> => {
  const unusable = (why: ConnectionCause) => new NoAccess(why, { name: 'Error' })
  const ca = await readFile(absolutePath(caBundle.file), 'utf8').catch((error: unknown) => {
    throw unusable({ reason: 'ca-bundle-unreadable', caBundle, fault: faultOf(error) })
  })
  if (!/-----BEGIN (TRUSTED |X509 )?CERTIFICATE-----/.test(ca))
    throw unusable({ reason: 'ca-bundle-empty', caBundle })
  try {
    return createSecureContext({ ca })
  } catch {
    throw unusable({ reason: 'ca-bundle-invalid', caBundle })
  }
}
