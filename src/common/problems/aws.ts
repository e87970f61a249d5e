import type { FileFault } from './host.js'

/** Who called AWS, and where. An `AwsAccess` is one. */
export interface AwsCaller {
  readonly profile: string | null
  readonly roleArn?: string
  readonly region?: string | undefined
  readonly endpointUrl?: string | undefined
}

/** Where a value was written: in a setting, or else in the file or variable that `source` names. */
export type ValueOrigin = { readonly setting: string } | { readonly source: string }

/** The problems of access to AWS. */
export type AwsProblem =
  /** `text` is null if it may be a misplaced password. */
  | { code: 'BAD_REGION'; text: string | null; origin: ValueOrigin }
  | { code: 'BAD_ENDPOINT_URL' }
  | { code: 'REGION_UNKNOWN'; secretId: string }
  | { code: 'ACCOUNTS_UNREADABLE'; file: string; fault: FileFault }
  /** `message` is that of the YAML parser, or of the schema. */
  | { code: 'BAD_ACCOUNTS'; reason: 'yaml'; file: string; message: string }
  | {
      code: 'BAD_ACCOUNTS'
      reason: 'schema'
      file: string
      path: string
      value: string | null
      message: string
    }
