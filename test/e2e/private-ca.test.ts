import { expect, test } from '@jest/globals'
import { describeClusters } from '../../src/aws/cloudhsm.js'
import { openAws } from '../../src/aws/open-aws.js'
import { errorOf } from '../assertions/errors.js'
import { at, startAwsBehindProxy, useAwsEnvironment } from '../aws/stand-ins.js'
import { RecordingIo } from '../harness/io.js'
import { runLockstep } from '../harness/lockstep.js'

const EU = at('eu-west-1')
const home = useAwsEnvironment()

test('an endpoint with a private CA is trusted only with AWS_CA_BUNDLE', async () => {
  using proxy = await startAwsBehindProxy(home.path('ca.pem'), 'me:TEST-SECRET')
  const io = new RecordingIo()
  Object.assign(process.env, {
    HTTPS_PROXY: `http://me:TEST-SECRET@127.0.0.1:${proxy.proxyPort}`,
    NO_PROXY: '*',
    AWS_ENDPOINT_URL: `https://127.0.0.1:${proxy.awsPort}`,
  })
  // Inside Jest, Node's own errors aren't instances of `Error`, so AWS's SDK drops their code.
  const { stdout } = await runLockstep(['clusters', 'list', '--region', EU.region, '--json'], {
    env: process.env as Record<string, string>,
  })
  expect(JSON.parse(stdout).error).toMatchObject({
    code: 'AWS_FAILED',
    message: expect.stringContaining('TLS certificate'),
  })
  process.env['AWS_CA_BUNDLE'] = home.path('missing.pem')
  expect((await errorOf(describeClusters(openAws(io), EU))).code).toBe('FILE_UNUSABLE')
  process.env['AWS_CA_BUNDLE'] = '/dev/zero'
  expect((await errorOf(describeClusters(openAws(io), EU))).message).toContain('4 MB')
  process.env['AWS_CA_BUNDLE'] = home.path('ca.pem')
  expect(await describeClusters(openAws(io), EU)).toEqual([])
})
