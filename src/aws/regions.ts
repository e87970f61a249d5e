import { LockstepError } from '../common/errors.js'
import { isRegionName, type RegionName } from '../common/ids.js'
import type { ValueOrigin } from '../common/problems/aws.js'
import { nearest } from '../common/text.js'
import type { AwsAccess, Identity } from './access.js'
import { settingsOf } from './profiles.js'

const words = (text: string) => text.trim().split(/\s+/) as RegionName[]

/** Source: the endpoint data that AWS publishes with the AWS CLI. */
const WITH_CLOUDHSM = words(`
  us-east-1 us-east-2 us-west-1 us-west-2 af-south-1 ap-east-1 ap-northeast-1 ap-northeast-2 ap-northeast-3
  ap-south-1 ap-south-2 ap-southeast-1 ap-southeast-2 ap-southeast-3 ap-southeast-5 ap-southeast-6 ap-southeast-7
  ca-central-1 ca-west-1 eu-central-1 eu-central-2 eu-north-1 eu-south-1 eu-south-2 eu-west-1 eu-west-2 eu-west-3
  il-central-1 me-central-1 me-south-1 mx-central-1 sa-east-1 us-gov-west-1 us-gov-east-1`)

/** They are searched too, because CloudHSM may have launched there since. */
const WITHOUT_CLOUDHSM = words(`
  ap-east-2 ap-southeast-4 me-west-1 sa-west-1 cn-north-1 cn-northwest-1 eusc-de-east-1
  us-iso-east-1 us-iso-west-1 us-isob-east-1 us-isob-west-1 eu-isoe-west-1 us-isof-east-1 us-isof-south-1`)

/**
 * The SDK doesn't export its list, so a test compares the two. A partition's first Region is its
 * default.
 */
export const REGIONS: readonly RegionName[] = [...WITH_CLOUDHSM, ...WITHOUT_CLOUDHSM]

/** By the start of their Regions' names. */
const PARTITIONS = {
  'us-gov-': 'aws-us-gov',
  'cn-': 'aws-cn',
  'eusc-': 'aws-eusc',
  'us-iso-': 'aws-iso',
  'us-isob-': 'aws-iso-b',
  'eu-isoe-': 'aws-iso-e',
  'us-isof-': 'aws-iso-f',
}

/** The second field of the Region's ARNs. Credentials work in only one partition. */
export const partitionOf = (region: string): string =>
  Object.entries(PARTITIONS).find(([prefix]) => region.startsWith(prefix))?.[1] ?? 'aws'

export const hasCloudHsm = (region: RegionName): boolean => WITH_CLOUDHSM.includes(region)

/** Source: AWS Account Management, "Enable or disable Regions". */
const ALWAYS_ENABLED =
  /^(us-(east|west)-[12]|ca-central-1|sa-east-1|eu-(central-1|north-1|west-[123])|ap-(northeast-[123]|south-1|southeast-[12])|us-gov-.*)$/

/** Whether every account has the Region. The others are opt-in. */
export const isAlwaysEnabled = (region: string): boolean => ALWAYS_ENABLED.test(region)

/**
 * Accepts any well-formed name, since AWS may have Regions that are newer than lockstep.
 * @throws {LockstepError} `BAD_REGION`
 */
export const parseRegion = (text: string, origin: ValueOrigin): RegionName => {
  if (isRegionName(text)) return text
  // A setting that resembles no Region may be a misplaced password.
  const isShown = 'source' in origin || nearest(text, REGIONS).length > 0
  throw new LockstepError({ code: 'BAD_REGION', text: isShown ? text : null, origin })
}

/**
 * The Region of `access`. Without one, it's the configured Region, unless the role is in another
 * partition.
 */
export const regionFor = async ({ region, profile, roleArn }: AwsAccess): Promise<string> => {
  const { AWS_REGION, AWS_DEFAULT_REGION } = process.env
  const settings = await settingsOf(profile)
  const chosen = region || AWS_REGION || AWS_DEFAULT_REGION || settings['region'] || 'us-east-1'
  const partition = (roleArn ?? settings['role_arn'])?.split(':')[1]
  if (region !== undefined || partitionOf(chosen) === partition) return chosen
  return REGIONS.find((name) => partitionOf(name) === partition) ?? chosen
}

/**
 * What the operator has set `LOCKSTEP_REGIONS` to. A hook gets its own Regions in that variable, so
 * a lockstep inside a hook reads the operator's from another one.
 */
export const searchSetting = (): string =>
  process.env['LOCKSTEP_SEARCH_REGIONS'] ?? process.env['LOCKSTEP_REGIONS'] ?? ''

/**
 * The Regions to search if no Region is named: those of the named clusters, and the rest of their
 * partition or `LOCKSTEP_REGIONS`. If no cluster is named, the identities decide the partition.
 * @throws {LockstepError} `BAD_REGION`
 */
export const regionsToSearch = async (
  named: readonly RegionName[],
  identities: readonly Identity[],
) => {
  const listed = searchSetting()
    .split(/[\s,]+/)
    .filter(Boolean)
  if (listed.length > 0)
    return sorted([
      ...listed.map((name) => parseRegion(name, { source: 'LOCKSTEP_REGIONS' })),
      ...named,
    ])

  const configured = await Promise.all(identities.map(regionFor))
  const partitions = (named.length > 0 ? named : configured).map(partitionOf)
  const candidates = [...REGIONS, ...configured.filter(isRegionName), ...named]
  return sorted(candidates.filter((region) => partitions.includes(partitionOf(region))))
}

const sorted = (regions: readonly RegionName[]): RegionName[] => [...new Set(regions)].sort()
