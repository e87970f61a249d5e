import { type AwsResource, parseResource } from '../aws/access.js'
import { usageError } from '../common/errors.js'
import { isRegionName } from '../common/ids.js'
import { hideRest } from '../common/text.js'

/**
 * The table of `--lock`. It always has a Region: hosts that used their own would lock in different
 * tables.
 */
export interface LockForm extends AwsResource {
  readonly region: string
  /** What follows `dynamodb:`. */
  readonly text: string
  /** `REGION/TABLE`, also for an ARN. */
  readonly table: string
}

const TABLE_NAME = /^[\w.-]{3,255}$/

/**
 * Reads `dynamodb:REGION/TABLE` or `dynamodb:ARN`.
 * @param sourceRegion the Region to suggest if it has none
 * @throws {OperatorError} `LOCK_MALFORMED` (exit 2)
 */
export const parseLockForm = (value: string, flag = '--lock', sourceRegion?: string): LockForm => {
  const [, text = ''] = /^dynamodb:(.*)$/.exec(value) ?? []
  const resource = parseResource(text)
  const [, prefix = '', name = ''] = /^([^/]+)\/(.*)$/.exec(resource.id) ?? []
  const region = resource.region ?? prefix
  if (isRegionName(region) && TABLE_NAME.test(name)) {
    return {
      ...resource,
      id: resource.region === null ? name : resource.id,
      region,
      text,
      table: `${region}/${name}`,
    }
  }
  if (!TABLE_NAME.test(resource.id)) {
    throw usageError('LOCK_MALFORMED', `invalid ${flag} "${hideRest(value)}"`, [
      'Use dynamodb:REGION/TABLE or dynamodb:ARN.',
    ])
  }
  const guess =
    sourceRegion || process.env['AWS_REGION'] || process.env['AWS_DEFAULT_REGION'] || 'us-east-1'
  throw usageError('LOCK_MALFORMED', `${flag} ${value} has no Region`, [
    {
      text: "Name the table's Region, the same on every host, for example",
      flags: { lock: `dynamodb:${guess}/${text}` },
    },
  ])
}
