import { type AwsResource, parseResource } from '../aws/access.js'
import { LockstepError } from '../common/errors.js'
import { isRegionName } from '../common/ids.js'

/**
 * A lock table. It always has a Region: hosts that used their own would lock in different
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
 * @throws {LockstepError} `LOCK_MALFORMED`
 */
export const parseLockForm = (value: string, sourceRegion?: string): LockForm => {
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
  const facts = { code: 'LOCK_MALFORMED', setting: 'lock' } as const
  if (!TABLE_NAME.test(resource.id)) throw new LockstepError({ ...facts, reason: 'form' })
  throw new LockstepError({
    ...facts,
    reason: 'no-region',
    table: text,
    region: sourceRegion ?? null,
  })
}
