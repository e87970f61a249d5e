/**
 * AWS could not be asked, and the cause is known: no credentials, or something on the way. `message` is for people, and
 * each piece of `advice` a command to paste or one plain instruction. Neither holds a secret.
 */
export class NoAccess extends Error {
  override readonly name: string
  /** Of the system or of TLS, where the way was the trouble. The SDK decides by it whether to try again. */
  readonly code: string | undefined
  readonly advice: readonly string[]

  constructor(
    message: string,
    advice: readonly string[],
    {
      name = 'CredentialsProviderError',
      code,
      cause,
    }: { name?: string; code?: string | undefined; cause?: unknown } = {},
  ) {
    super(message, cause === undefined ? undefined : { cause })
    this.name = name
    this.code = code
    this.advice = advice
  }
}

/** What mends `error`, where its cause is known. */
export const adviceOf = (error: unknown): readonly string[] => (error instanceof NoAccess ? error.advice : [])
