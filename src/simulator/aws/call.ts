/** One authenticated call to an AWS service. */
export interface AwsCall {
  readonly account: string
  readonly region: string
  readonly accessKeyId: string
  /** The JSON body, or the form fields of the Query protocol. */
  readonly input: Readonly<Record<string, unknown>>
}

/** An error that the endpoint sends to the caller, with AWS's code. */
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

/** Returns the partition that a Region's ARNs name, such as `aws-us-gov`. */
export function partitionOf(region: string): string {
  if (region.startsWith('us-gov-')) return 'aws-us-gov'
  return region.startsWith('cn-') ? 'aws-cn' : 'aws'
}

/** Returns AWS's error for a field that breaks a constraint of the API. */
export function validationError(member: string, constraint: string): AwsError {
  return new AwsError(
    'ValidationException',
    `1 validation error detected: Value at '${member}' must be ${constraint}`,
  )
}

/**
 * Returns a text field of a call, or null.
 * @throws {AwsError} if it has another type
 */
export function optionalField({ input }: AwsCall, key: string): string | null {
  const value = input[key] ?? null
  if (value === null || typeof value === 'string') return value
  throw new AwsError('SerializationException', `${key} is not a string`)
}

/**
 * Returns a text field of a call.
 * @throws {AwsError} if it's missing or empty
 */
export function requiredField(call: AwsCall, key: string): string {
  const value = optionalField(call, key)
  if (!value) throw validationError(key, 'something: it must not be null')
  return value
}
