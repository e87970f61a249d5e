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

export const partitionOf = (region: string): string => {
  if (region.startsWith('us-gov-')) return 'aws-us-gov'
  return region.startsWith('cn-') ? 'aws-cn' : 'aws'
}
