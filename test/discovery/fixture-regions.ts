import { readdirSync, readFileSync } from 'node:fs'
import type { Backup, Cluster } from '@aws-sdk/client-cloudhsm-v2'
import nock from 'nock'
import { projectPath } from '../harness/project.js'

/** What one Region answers. `error` is the name of its error for all calls. */
interface Answers {
  Clusters?: Cluster[]
  Backups?: Backup[]
  shared?: Backup[]
  error?: string
  backupsError?: string
}

/** Serves a case of fixtures/aws with changes, as the enabled Regions. It returns the Regions that were called. */
export function serve(
  name = 'two-regions-one-family',
  changes: Record<string, Answers> = {},
): Set<string> {
  const regions = fixture(name)
  const names = Object.keys({ ...regions, ...changes })
  const called = new Set<string>()
  nock(/account/)
    .persist()
    .post('/listRegions')
    .reply(200, { Regions: names.map((RegionName) => ({ RegionName })) })
  for (const region of names) {
    const {
      Clusters = [],
      Backups = [],
      shared = [],
      error,
      backupsError,
    } = { ...regions[region], ...changes[region] }
    cloudHsm(region)
      .persist()
      .post('/')
      .reply(function (_, body) {
        called.add(region)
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
  return called
}

/** Reads a case of fixtures/aws, by Region. */
export function fixture(name = 'two-regions-one-family'): Record<string, Answers> {
  const folder = projectPath('fixtures/aws', name)
  return Object.fromEntries(
    readdirSync(folder).map((file) => [
      file.replace('.json', ''),
      JSON.parse(readFileSync(`${folder}/${file}`, 'utf8')),
    ]),
  )
}

/** Returns a further clone of the usual family, without HSMs. */
export function coldClone(changes: Cluster = {}): Answers {
  const [clone] = fixture()['eu-west-1']?.Clusters ?? []
  return { Clusters: [{ ...clone, ClusterId: 'cluster-ddddddddddd', Hsms: [], ...changes }] }
}

/** Intercepts a Region's CloudHSM API. */
export function cloudHsm(region = 'us-east-1'): nock.Scope {
  return nock(`https://cloudhsmv2.${region}.amazonaws.com`)
}
