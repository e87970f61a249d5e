import { regionCatalogue } from '../../aws/regions.js'
import type { ClusterRef } from '../../clusters/cluster.js'
import { clusterSource } from '../../clusters/discovery/cluster-source.js'
import type { Discovery } from '../../clusters/discovery/discovery.js'
import type { DiscoveryScope } from '../../clusters/discovery/ports.js'
import { scopeForClusters } from '../../clusters/discovery/scope.js'
import { usageError } from '../../common/errors.js'
import { isRegionName, type RegionName } from '../../common/ids.js'
import { nearest } from '../../common/text.js'
import type { SomeFlagValues } from '../options/flags.js'

/**
 * The scope the flags describe, checked before anything is asked.
 * @throws {OperatorError} exit 2: `BAD_REGION`, `UNKNOWN_REGION`, `BAD_PROFILE`, `BAD_ROLE_ARN`, `BAD_ENDPOINT_URL`,
 *   and those of the accounts file
 */
export const discoveryScope = async (flags: SomeFlagValues<'AWS'>): Promise<DiscoveryScope> => {
  const endpointUrl = checkEndpoint(flags['endpoint-url'])
  const roleArn = checkRoleArn(flags['role-arn'])
  const { known } = regionCatalogue()
  const asRegion = (text: string): RegionName => parseRegion(text, endpointUrl === undefined ? known : undefined)
  const blank = flags.profile?.find((profile) => profile.trim() === '')
  if (blank !== undefined) throw usageError('BAD_PROFILE', '--profile is empty')
  return {
    regions: [...new Set((flags.region ?? []).map(asRegion))],
    profiles: [...new Set(flags.profile ?? [])],
    targets: flags.accounts === undefined ? [] : await readAccounts(flags.accounts, asRegion),
    ...(roleArn !== undefined && { roleArn }),
    ...(endpointUrl !== undefined && { endpointUrl }),
  }
}

/** Asks AWS where the flags say, and where the references of these clusters do. */
export const discover = async (flags: SomeFlagValues<'AWS'>, refs: readonly ClusterRef[] = []): Promise<Discovery> =>
  clusterSource.discover(scopeForClusters(await discoveryScope(flags), refs))

/** The parsers of YAML and its schema are slow to load. */
const readAccounts = async (file: string, asRegion: (text: string) => RegionName) =>
  (await import('../../aws/accounts-file.js')).readAccounts(file, asRegion)

/**
 * @param known Regions that exist; absent where a custom endpoint may know others
 * @throws {OperatorError} exit 2: `BAD_REGION`, `UNKNOWN_REGION`
 */
export const parseRegion = (text: string, known?: readonly RegionName[]): RegionName => {
  if (!isRegionName(text)) {
    throw usageError('BAD_REGION', `"${text}" has not the form of a Region`, didYouMean(text, known ?? []))
  }
  if (known !== undefined && !known.includes(text)) {
    throw usageError('UNKNOWN_REGION', `no Region "${text}" with a CloudHSM endpoint is known`, [
      ...didYouMean(text, known),
      'a Region newer than this program: LOCKSTEP_REGIONS=REGION,REGION',
    ])
  }
  return text
}

const didYouMean = (text: string, known: readonly string[]): string[] =>
  nearest(text, known).map((name) => `did you mean ${name}?`)

const checkRoleArn = (text: string | undefined): string | undefined => {
  if (text === undefined || /^arn:aws[a-z-]*:iam::\d{12}:role\/\S+$/.test(text)) return text
  throw usageError('BAD_ROLE_ARN', `--role-arn "${text}" is not the ARN of a role`, [
    '--role-arn arn:aws:iam::111122223333:role/NAME',
  ])
}

const checkEndpoint = (text: string | undefined): string | undefined => {
  if (text === undefined || text === '') return undefined
  const url = URL.canParse(text) ? new URL(text) : null
  // a password in the URL would end up in messages and logs
  if (url !== null && /^https?:$/.test(url.protocol) && url.username === '' && url.password === '') return text
  const shown = url === null ? text : `${url.protocol}//${url.host}`
  throw usageError('BAD_ENDPOINT_URL', `endpoint "${shown}" is not an http or https URL without a user name`, [
    '--endpoint-url https://cloudhsmv2.eu-west-1.amazonaws.com',
  ])
}
