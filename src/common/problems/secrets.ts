/** The problems of reading secrets. */
export type SecretsProblem = never

/** The notices of reading secrets. */
export type SecretsNotice = never
