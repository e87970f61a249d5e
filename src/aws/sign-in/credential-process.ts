import { exec } from 'node:child_process'
import { NoAccess } from '../failure.js'
import type { Credentials } from './credentials.js'

const MOST_BYTES = 1024 * 1024
const MOST_WORDS = 200

interface Ended {
  readonly error:
    | (Error & { readonly code?: unknown; readonly killed?: boolean; readonly signal?: string | null })
    | null
  readonly stdout: string
  readonly stderr: string
}

/**
 * Keys from the `credential_process` of a profile. The SDK runs one as well, but then tells neither how it ended nor what
 * it said, and runs it again before it gives up.
 * @throws {NoAccess} with the exit code and the last words of the program, without what looks like a secret
 */
export const fromCredentialProcess = async (
  profile: string,
  command: string,
  timeoutMs: number,
): Promise<Credentials> => {
  const { error, stdout, stderr } = await run(command, timeoutMs)
  const failed = (how: string) =>
    new NoAccess(`the credential_process of profile "${profile}" ${how}`, [
      `run by hand what credential_process of profile "${profile}" names; it must print its keys as JSON`,
    ])
  if (error !== null) throw failed(`${endOf(error, timeoutMs)}${lastWords(stderr)}`)
  const answer = parsed(stdout)
  if (answer === null) throw failed(`printed no JSON${lastWords(stderr)}`)
  const { Version, AccessKeyId, SecretAccessKey, SessionToken, Expiration } = answer
  if (Version !== 1) throw failed('printed keys of another form than Version 1')
  if (typeof AccessKeyId !== 'string' || typeof SecretAccessKey !== 'string') {
    throw failed('printed no AccessKeyId, or no SecretAccessKey')
  }
  const expiration = Expiration === undefined || Expiration === null ? undefined : new Date(String(Expiration))
  if (expiration !== undefined && !(expiration.getTime() > Date.now())) {
    const when = Number.isNaN(expiration.getTime())
      ? 'of an unreadable date'
      : `that expired at ${expiration.toISOString()}`
    throw failed(`handed out keys ${when}${lastWords(stderr)}`)
  }
  return {
    accessKeyId: AccessKeyId,
    secretAccessKey: SecretAccessKey,
    ...(typeof SessionToken === 'string' && { sessionToken: SessionToken }),
    ...(expiration && { expiration }),
  }
}

/** With the environment of this program, out of which its own secrets were taken, and with its terminal, as by the AWS CLI. */
const run = (command: string, timeout: number): Promise<Ended> =>
  new Promise((resolve) => {
    exec(command, { timeout, maxBuffer: MOST_BYTES, killSignal: 'SIGKILL' }, (error, stdout, stderr) =>
      resolve({ error, stdout, stderr }),
    )
  })

const endOf = ({ code, killed, signal }: NonNullable<Ended['error']>, timeoutMs: number): string => {
  if (code === 'ERR_CHILD_PROCESS_STDIO_MAXBUFFER') return `printed more than ${MOST_BYTES / 1024} KiB`
  if (killed === true) return `did not end within ${timeoutMs / 1000} s`
  return typeof code === 'number' ? `ended with status ${code}` : `was ended by ${signal ?? String(code)}`
}

const parsed = (text: string): Record<string, unknown> | null => {
  try {
    const value: unknown = JSON.parse(text)
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : null
  } catch {
    return null
  }
}

/** The end of what a program said, as the end of a sentence. */
const lastWords = (stderr: string): string => {
  const line = withoutSecrets(
    stderr
      .trim()
      .split(/\s*\n\s*/)
      .at(-1) ?? '',
  )
  if (line === '') return ''
  return `: ${line.length > MOST_WORDS ? `…${line.slice(-MOST_WORDS)}` : line}`
}

/**
 * Without what looks like a secret: what follows a word for one, what a URL has before its `@`, and whatever is
 * long and mixes letters and digits, but for paths.
 */
const withoutSecrets = (text: string): string =>
  text
    .replace(/(:\/\/)[^/\s@]+@/g, '$1[secret]@')
    .replace(/\b(bearer|basic) +[^\s"',;]+/gi, '$1 [secret]')
    .replace(/([\w-]*(?:pass|secret|token|key)[\w-]*["']?\s*[:=]\s*["']?)[^\s"',;]+/gi, '$1[secret]')
    .replace(/(--?[\w-]*(?:pass|secret|token|key)[\w-]*\s+)\S+/gi, '$1[secret]')
    .replace(/[\w+/=-]{16,}/g, (word) =>
      /\d/.test(word) && /[a-z]/i.test(word) && !PATH.test(word) ? '[secret]' : word,
    )

const PATH = /^(?:\/[\w.-]{1,32})+$/
