import { AccountClient, paginateListRegions } from '@aws-sdk/client-account'
import { isRegionName, type RegionName } from '../common/ids.js'
import type { AwsAccess } from './access.js'
import { clientOptions } from './client-options.js'
import type { SignIn } from './sign-in/credentials.js'
import { within } from './timeout.js'

/** A network may have a route to CloudHSM and none to this service, and every search would wait. */
const LIST_REGIONS_MS = 1_500

/**
 * The Regions that the account has enabled, including those that are newer than lockstep.
 * @throws the SDK's errors, and `TimedOut`
 */
export const listEnabledRegions = async (
  signIn: SignIn,
  access: AwsAccess,
): Promise<RegionName[]> => {
  const client = new AccountClient(
    await clientOptions(signIn, 'account', access, { maxAttempts: 1 }),
  )
  const list = async (abortSignal: AbortSignal) => {
    const names: string[] = []
    const pages = paginateListRegions(
      { client, pageSize: 50 },
      { RegionOptStatusContains: ['ENABLED', 'ENABLED_BY_DEFAULT'] },
      { abortSignal },
    )
    for await (const { Regions = [] } of pages)
      names.push(...Regions.flatMap((region) => region.RegionName ?? []))
    return names.filter(isRegionName)
  }
  return within(LIST_REGIONS_MS, list).finally(() => client.destroy())
}
