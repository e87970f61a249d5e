import { readFileSync } from 'node:fs'
import { describe, expect, test } from '@jest/globals'
import type { Identity } from '../../src/aws/access.js'
import { partitionOf, REGIONS, regionsToSearch } from '../../src/aws/regions.js'
import type { RegionName } from '../../src/common/ids.js'
import { awsEnvironment } from '../helpers/aws-environment.js'
import { operatorErrorOf } from '../helpers/errors.js'
import { projectPath } from '../helpers/lockstep.js'

const configure = awsEnvironment()
const GOVCLOUD = ['us-gov-east-1', 'us-gov-west-1']
const search = (named: string[] = [], identity: Identity = { profile: null }) =>
  regionsToSearch(named as RegionName[], [identity])

test('lockstep knows every Region and partition that the AWS SDK knows', () => {
  const file =
    'node_modules/@aws-sdk/core/dist-es/submodules/client/util-endpoints/lib/aws/partitions.js'
  const source = readFileSync(projectPath(file), 'utf8').replace(
    'export const partitionsInfo =',
    'return',
  )
  const { partitions } = new Function(source)() as { partitions: { id: string; regions: object }[] }
  const expected = partitions.flatMap(({ id, regions }) =>
    Object.keys(regions).map((region) => `${region} ${id}`),
  )
  const known = REGIONS.map((region) => `${region} ${partitionOf(region)}`)
  expect(known.sort()).toEqual(expected.filter((line) => !line.includes('-global')).sort())
})

describe('the Regions to search', () => {
  test('by default all commercial Regions are searched, also those without CloudHSM so far', async () => {
    const regions = await search()
    expect(regions).toEqual(expect.arrayContaining(['us-east-1', 'ap-east-2']))
    expect(new Set(regions.map(partitionOf))).toEqual(new Set(['aws']))
  })

  test('named clusters decide the partition, whatever Region is configured', async () => {
    process.env['AWS_REGION'] = 'us-east-1'
    expect(await search(['us-gov-west-1'])).toEqual(GOVCLOUD)
  })

  test('without clusters, the role or the configured Region decides the partition', async () => {
    await configure('[profile gov]\nregion = us-gov-east-1')
    expect(await search([], { profile: 'gov' })).toEqual(GOVCLOUD)
    expect(
      await search([], { profile: null, roleArn: 'arn:aws-us-gov:iam::111122223333:role/Hsm' }),
    ).toEqual(GOVCLOUD)
    process.env['AWS_DEFAULT_REGION'] = 'cn-north-1'
    expect(await search()).toEqual(['cn-north-1', 'cn-northwest-1'])
  })

  test('a Region that is newer than lockstep is searched if it is named or configured', async () => {
    process.env['AWS_REGION'] = 'eu-north-9'
    expect(await search(['ap-west-9'])).toEqual(
      expect.arrayContaining(['ap-west-9', 'eu-north-9', 'us-east-1']),
    )
  })

  test("LOCKSTEP_REGIONS replaces the partition's Regions, but not those of named clusters", async () => {
    process.env['LOCKSTEP_REGIONS'] = 'eu-west-1, xx-moon-1'
    expect(await search(['us-east-1'])).toEqual(['eu-west-1', 'us-east-1', 'xx-moon-1'])
    process.env['LOCKSTEP_REGIONS'] = 'Ireland'
    expect(await operatorErrorOf(search)).toMatchObject({ code: 'BAD_REGION', exitCode: 2 })
  })

  test("inside a hook, the hook's Regions don't narrow the search", async () => {
    Object.assign(process.env, { LOCKSTEP_REGIONS: 'eu-west-1', LOCKSTEP_SEARCH_REGIONS: '' })
    expect(await search(['us-east-1'])).toContain('ap-southeast-2')
  })
})
