import { execFile, spawnSync } from 'node:child_process'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals'
import { fleetOf, testFamily } from '../helpers/families.js'
import { type RunningFleet, simulate } from '../helpers/simulator.js'
import { tempFolders } from '../helpers/temp-folder.js'

const installed = spawnSync('aws', ['--version']).status === 0
if (!installed) process.stderr.write("The AWS CLI isn't installed, so these tests were skipped\n")

const folder = tempFolders()
const run = promisify(execFile)

;(installed ? describe : describe.skip)('the AWS CLI against the simulator', () => {
  const families = ['one', 'two'].map((name) => testFamily(name))
  let fleet: RunningFleet
  let home: string
  beforeAll(async () => {
    fleet = await simulate(fleetOf(families))
    home = await folder()
  })
  afterAll(() => fleet.stop())

  const aws = async (...args: string[]) => {
    const { AWS_ENDPOINT_URL: endpoint = '', ...env } = fleet.env
    const { stdout } = await run(
      'aws',
      ['cloudhsmv2', ...args, '--endpoint-url', endpoint, '--output', 'json'],
      {
        env: { PATH: process.env['PATH'], HOME: home, ...env },
      },
    )
    return JSON.parse(stdout)
  }

  test('the AWS CLI reads clusters and backups page by page, and shows the source backup of a clone', async () => {
    const [part, { Clusters: clusters }, { Backups: backups }] = await Promise.all([
      aws('describe-clusters', '--region', 'eu-west-1', '--max-items', '1', '--page-size', '1'),
      aws('describe-clusters', '--region', 'eu-west-1', '--page-size', '1'),
      aws('describe-backups', '--region', 'eu-west-1', '--page-size', '1'),
    ])
    expect(part.Clusters).toHaveLength(1)
    expect(part.NextToken).toEqual(expect.any(String))
    expect(clusters.map(({ ClusterId: id }: { ClusterId: string }) => id).sort()).toEqual(
      families.map(({ destination }) => destination.split('/')[1]).sort(),
    )
    for (const { Hsms: hsms, State: state, SourceBackupId: id } of clusters) {
      expect(state).toBe('ACTIVE')
      expect(hsms[0]).toMatchObject({ State: 'ACTIVE', EniIp: expect.stringMatching(/^127\./) })
      expect(backups).toContainEqual(
        expect.objectContaining({ BackupId: id, SourceRegion: 'us-east-1' }),
      )
    }
  })
})
