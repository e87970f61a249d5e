// The recipes that call the AWS CLI, against moto. It runs no task, so a proxy restarts the applications.
import { text } from 'node:stream/consumers'
import { afterAll } from '@jest/globals'
import { parse, stringify } from 'yaml'
import { type Moto, startMoto } from '../contract/moto.js'
import { PASSWORDS } from '../e2e/site.js'
import { testWith } from '../helpers/installed.js'
import { blockOf } from './page.js'
import { OLD_PIN, REGIONS, type Region, Scene } from './scene.js'

const PROGRAMS = ['aws', 'moto_server', 'curl']
const TARGETS = {
  ecs: 'AmazonEC2ContainerServiceV20141113',
  ssm: 'AmazonSSM',
  secretsmanager: 'secretsmanager',
}

let moto: Promise<Moto> | undefined
afterAll(async () => (await moto)?.stop())

testWith(
  PROGRAMS,
  "the recipe for ECS restarts each service with its Region's secret",
  async () => {
    await using scene = await Scene.open(blockOf('ECS', 'yaml'))
    await addEcs(scene)
    await scene.expectToWork()
  },
)

testWith(PROGRAMS, "the recipe for Parameter Store replaces each Region's parameter", async () => {
  await using scene = await Scene.open(blockOf('Parameter Store', 'yaml'))
  await addEcs(scene)
  const Name = '/signer/pin'
  for (const region of REGIONS)
    await call(region, 'ssm', 'PutParameter', { Name, Type: 'SecureString', Value: OLD_PIN })
  scene.readPin = async (region) =>
    (await call(region, 'ssm', 'GetParameter', { Name, WithDecryption: true })).Parameter.Value
  await scene.expectToWork()
})

testWith(PROGRAMS, 'the recipe for another form delivers a bare password', async () => {
  const recipe = parse(blockOf('Parameter Store', 'yaml'))
  const delivery = blockOf('A secret of another form', 'sh').trim()
  recipe['after-change'] = recipe['after-change'].replace(
    /lockstep password get .*?stdin"/s,
    () => delivery,
  )
  await using scene = await Scene.open(stringify(recipe))
  await addEcs(scene)
  const Name = 'signer/password'
  for (const region of REGIONS)
    await call(region, 'secretsmanager', 'CreateSecret', { Name, SecretString: PASSWORDS.old })
  scene.readPin = async (region) =>
    `app_crypto:${(await call(region, 'secretsmanager', 'GetSecretValue', { SecretId: Name })).SecretString}`
  await scene.expectToWork()
})

/** Creates each Region's service in an empty moto, and points the hooks' AWS CLI at a proxy that plays its tasks. */
async function addEcs(scene: Scene): Promise<void> {
  moto ??= startMoto()
  await fetch(`${(await moto).endpoint}/moto-api/reset`, { method: 'POST' })
  for (const region of REGIONS) {
    const containerDefinitions = [{ name: 'signer', image: 'signer', memory: 512 }]
    const service = { cluster: 'apps', serviceName: 'signer', taskDefinition: 'signer' }
    await call(region, 'ecs', 'CreateCluster', { clusterName: 'apps' })
    await call(region, 'ecs', 'RegisterTaskDefinition', { family: 'signer', containerDefinitions })
    await call(region, 'ecs', 'CreateService', { ...service, desiredCount: 2 })
  }

  const url = await scene.serve(async (request, response) => {
    const [, region, service] =
      /\/\d{8}\/(.+?)\/(.+?)\//.exec(request.headers.authorization ?? '') ?? []
    const action = String(request.headers['x-amz-target']).split('.')[1] ?? ''
    const input = JSON.parse(await text(request))
    try {
      const output = await call(region as Region, service as keyof typeof TARGETS, action, input)
      if (action === 'UpdateService' && input.desiredCount === 0)
        await scene.signers[region as Region].stop()
      else if (action === 'UpdateService') await scene.restart(region as Region)
      for (const described of output.services ?? []) described.runningCount = described.desiredCount
      response.end(JSON.stringify(output))
    } catch (error) {
      response.writeHead(400).end(JSON.stringify({ message: String(error) }))
    }
  })
  await scene.addProgram('aws', `real --endpoint-url ${url} "$@"`)
}

/** Calls moto, which takes the Region and the service from a signature that it doesn't verify. */
async function call(region: Region, service: keyof typeof TARGETS, action: string, input: object) {
  const response = await fetch((await moto)?.endpoint ?? '', {
    method: 'POST',
    headers: {
      authorization: `AWS4-HMAC-SHA256 Credential=TEST/20260101/${region}/${service}/aws4_request, Signature=0`,
      'content-type': 'application/x-amz-json-1.1',
      'x-amz-target': `${TARGETS[service]}.${action}`,
    },
    body: JSON.stringify(input),
  })
  const answer = await response.text()
  if (!response.ok) throw new Error(`moto refused ${action}: ${answer}`)
  return JSON.parse(answer)
}
