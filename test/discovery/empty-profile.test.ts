import { afterAll, afterEach, beforeEach, expect, test } from '@jest/globals'
import nock from 'nock'
import { openAws } from '../../src/aws/open-aws.js'
import { searchProfiles } from '../../src/discovery/discover.js'
import { errorOf } from '../assertions/errors.js'
import { useAwsEnvironment } from '../aws/stand-ins.js'
import { RecordingIo } from '../harness/io.js'
import { A } from '../world/layout.js'
import { serveFixture } from './fixture-regions.js'

const KEYS = 'aws_access_key_id = A\naws_secret_access_key = B'
const DEFAULT = `[default]\n${KEYS}`
const STAGING = `[profile staging]\n${KEYS}`
const home = useAwsEnvironment()

beforeEach(() => {
  Object.assign(process.env, { AWS_PROFILE: '', AWS_ACCESS_KEY_ID: '' })
})
afterEach(() => nock.cleanAll())
afterAll(() => nock.restore())

test('a search with an empty AWS_PROFILE is refused before any call', async () => {
  await home.configure(DEFAULT, STAGING)
  const calledRegions = serveFixture()
  const error = await errorOf(searchProfiles(openAws(new RecordingIo()), {}))
  expect(error).toMatchObject({ code: 'USAGE', message: expect.stringContaining('AWS_PROFILE') })
  expect(calledRegions.size).toBe(0)
})

test.each([
  ['keys in the environment', STAGING, { AWS_ACCESS_KEY_ID: 'KEY' }, {}],
  ['--profile', STAGING, {}, { profiles: ['staging'] }],
  ['--cluster', STAGING, {}, { refs: [{ clusterId: A }] }],
  ['no named profile', '[sso-session ours]\nsso_region = us-east-1', {}, {}],
])('an empty AWS_PROFILE is harmless with %s', async (_, section, variables, search) => {
  await home.configure(DEFAULT, section)
  Object.assign(process.env, variables)
  serveFixture()
  const { clusters } = await searchProfiles(openAws(new RecordingIo()), search)
  expect(clusters.map(({ clusterId }) => clusterId)).toContain(A)
})
