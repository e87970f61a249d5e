import { readdirSync, readFileSync } from 'node:fs'
import type { Backup, Cluster } from '@aws-sdk/client-cloudhsm-v2'
import nock from 'nock'
import { CLOUDHSM_REGIONS } from '../../src/aws/regions.js'
import { projectPath } from '../harness/project.js'

/** What one Region answers. `error` is the name of its error for all calls. */
interface RegionFixture {
  Clusters?: Cluster[]
  Backups?: Backup[]
  shared?: Backup[]
  error?: string
  backupsError?: string
}

/**
 * Mocks AWS with a case of fixtures/aws, whose Regions become the account's enabled Regions.
 * @param changes what to replace or add in each Region's responses
 * @param listsRegions if false, `ListRegions` is denied, and every other Region answers too
 * @returns a set to which each Region is added when it's called
 */
export function serveFixture(
  name = 'two-regions-one-family',
  changes: Record<string, RegionFixture> = {},
  { listsRegions } = { listsRegions: true },
): Set<string> {
  const regions = readFixture(name)
  const names = Object.keys({ ...regions, ...changes })
  const calledRegions = new Set<string>()
  nock(/account/)
    .persist()
    .post('/listRegions')
    .reply(listsRegions ? 200 : 403, { Regions: names.map((RegionName) => ({ RegionName })) })
  for (const region of listsRegions ? names : CLOUDHSM_REGIONS) {
    const {
      Clusters = [],
      Backups = [],
      shared = [],
      error,
      backupsError,
    } = { ...regions[region], ...changes[region] }
    mockCloudHsm(region)
      .persist()
      .post('/')
      .reply(function (_, body) {
        calledRegions.add(region)
        const isBackups = this.req.headers['x-amz-target']?.endsWith('Backups')
        const __type = error ?? (isBackups && backupsError)
        if (__type)
          return [__type === 'InternalFailure' ? 500 : 400, { __type, Message: 'No\u001b[2J' }]
        return [
          200,
          { Clusters, Backups: JSON.stringify(body).includes('Shared') ? shared : Backups },
        ]
      })
  }
  return calledRegions
}

/** Reads a case of fixtures/aws, by Region. */
export function readFixture(name = 'two-regions-one-family'): Record<string, RegionFixture> {
  const folder = projectPath('fixtures/aws', name)
  return Object.fromEntries(
    readdirSync(folder).map((file) => [
      file.replace('.json', ''),
      JSON.parse(readFileSync(`${folder}/${file}`, 'utf8')),
    ]),
  )
}

/** Returns a further clone of the usual family, without HSMs. */
export function coldClone(changes: Cluster = {}): RegionFixture {
  const [clone] = readFixture()['eu-west-1']?.Clusters ?? []
  return { Clusters: [{ ...clone, ClusterId: 'cluster-ddddddddddd', Hsms: [], ...changes }] }
}

/** Intercepts a Region's CloudHSM API. */
export function mockCloudHsm(region = 'us-east-1'): nock.Scope {
  return nock(`https://cloudhsmv2.${region}.amazonaws.com`)
}
