/** One authenticated call to an AWS service. */
export interface AwsCall {
  readonly account: string
  readonly region: string
  readonly accessKeyId: string
  /** The JSON body, or the form fields of the Query protocol. */
  readonly input: Readonly<Record<string, unknown>>
}

export class AwsError extends Error {
  override readonly name = 'AwsError'

  constructor(
    readonly code: string,
    message: string,
    readonly httpStatus = 400,
  ) {
    super(message)
  }
}

export function partitionOf(region: string): string {
  if (region.startsWith('us-gov-')) return 'aws-us-gov'
  return region.startsWith('cn-') ? 'aws-cn' : 'aws'
}

export function validationError(member: string, constraint: string): AwsError {
  return new AwsError(
    'ValidationException',
    `1 validation error detected: Value at '${member}' must be ${constraint}`,
  )
}

export function optional({ input }: AwsCall, key: string): string | null {
  const value = input[key] ?? null
  if (value === null || typeof value === 'string') return value
  throw new AwsError('SerializationException', `${key} is not a string`)
}

export function required(call: AwsCall, key: string): string {
  const value = optional(call, key)
  if (!value) throw validationError(key, 'something: it must not be null')
  return value
}
