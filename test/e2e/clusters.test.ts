import { expect, test } from '@jest/globals'
import { fixture, startAwsServer } from '../helpers/aws-fixtures.js'
import { lockstepInWorker } from '../helpers/lockstep.js'
import { tempFolders } from '../helpers/temp-folder.js'

const KEYS = { AWS_ACCESS_KEY_ID: 'AKIATESTTESTTESTTEST', AWS_SECRET_ACCESS_KEY: 'TEST-SECRET-e2e' }
const newFolder = tempFolders()

const listClusters = async (name: string, regions: readonly string[], keys: object = KEYS) => {
  await using server = await startAwsServer(fixture(name))
  const state = await newFolder()
  const env = {
    HOME: state,
    LOCKSTEP_STATE_DIR: state,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_ENDPOINT_URL: server.url,
  }
  const flags = regions.map((region) => `--region=${region}`)
  return await lockstepInWorker(['clusters', 'list', ...flags, '--json'], {
    env: { ...env, ...keys },
  })
}

test('clusters list finds clones by their backups over HTTP', async () => {
  const { exitCode, json, stderr } = await listClusters('copied-backup-no-certificates', [
    'us-east-1',
    'eu-west-1',
  ])
  expect([exitCode, stderr]).toEqual([0, ''])
  expect(json['families']).toMatchObject([
    {
      clusterIds: ['cluster-aaaaaaaaaaa', 'cluster-bbbbbbbbbbb'],
      evidence: [{ kind: 'backup-lineage' }],
    },
  ])
})

test("clusters list shows AWS's message for a Region that denies access", async () => {
  const { exitCode, stderr } = await listClusters('two-regions-one-family', [
    'us-east-1',
    'sa-east-1',
  ])
  expect(exitCode).toBe(6)
  expect(stderr).toContain(
    'sa-east-1 denied cloudhsm:DescribeClusters: AccessDeniedException: not here',
  )
})

test('clusters list without credentials prints one error document, and exits with 3', async () => {
  const { exitCode, json, stderr } = await listClusters('unrelated', [], {})
  expect([exitCode, stderr, json['error']]).toMatchObject([3, '', { code: 'NO_CREDENTIALS' }])
})
