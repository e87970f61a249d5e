import type { AwsCredentialIdentity as Credentials } from '@smithy/types'
import { parseJson } from '../../common/errors.js'
import type { ProcessFault } from '../../common/problems/aws-failure.js'
import { runShell } from '../../host/shell/run-shell.js'
import { NoAccess } from '../failure.js'

const MAX_BYTES = 1024 * 1024
const MAX_LINE_LENGTH = 200

/**
 * Runs a profile's `credential_process`. The SDK would hide its exit code and stderr, and run it
 * twice if it fails.
 * @throws {NoAccess} with the last line of stderr, less anything that looks like a secret
 */
export const fromCredentialProcess = async (
  profile: string,
  command: string,
  timeoutMs: number,
) => {
  const { error, stdout, stderr } = await runShell(command, {
    maxBytes: MAX_BYTES,
    timeoutMs,
    mayPrompt: true,
  })
  const failure = (fault: ProcessFault) =>
    new NoAccess({ reason: 'credential-process', profile, fault, lastLine: lastLineOf(stderr) })
  if (error !== null) throw failure({ kind: 'failed', error })

  const printed = (parseJson(String(stdout)) ?? {}) as Record<string, unknown>
  const { Version, AccessKeyId, SecretAccessKey, SessionToken, Expiration } = printed
  if (Version !== 1) throw failure({ kind: 'no-json' })
  if (typeof AccessKeyId !== 'string' || typeof SecretAccessKey !== 'string') {
    throw failure({ kind: 'no-keys' })
  }
  const expiration = Expiration ? new Date(String(Expiration)) : undefined
  if (Number.isNaN(expiration?.getTime())) throw failure({ kind: 'invalid-expiration' })
  if (expiration && expiration <= new Date())
    throw failure({ kind: 'expired', at: expiration.toISOString() })
  return {
    accessKeyId: AccessKeyId,
    secretAccessKey: SecretAccessKey,
    ...(typeof SessionToken === 'string' && { sessionToken: SessionToken }),
    ...(expiration && { expiration }),
  } satisfies Credentials
}

const lastLineOf = (stderr: string): string => {
  const line = redact(stderr.trim().split('\n').at(-1)?.trim() ?? '')
  return line.length > MAX_LINE_LENGTH ? `...${line.slice(-MAX_LINE_LENGTH)}` : line
}

const PATH = /^(?:\/[\w.-]{1,32})+$/

/**
 * Hides logins in URLs, values after words such as "token", and long mixes of letters and digits
 * other than paths.
 */
const redact = (text: string): string =>
  text
    .replace(/(:\/\/)[^/\s@]+@/g, '$1[secret]@')
    .replace(/\b(bearer|basic) +[^\s"',;]+/gi, '$1 [secret]')
    .replace(
      /([\w-]*(?:pass|secret|token|key)[\w-]*["']?\s*[:=]\s*["']?)[^\s"',;]+/gi,
      '$1[secret]',
    )
    .replace(/(--?[\w-]*(?:pass|secret|token|key)[\w-]*\s+)\S+/gi, '$1[secret]')
    .replace(/[\w+/=-]{16,}/g, (word) =>
      /\d/.test(word) && /[a-z]/i.test(word) && !PATH.test(word) ? '[secret]' : word,
    )
