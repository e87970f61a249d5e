// The recipes that call the AWS CLI, against moto. It runs no task, so a proxy plays the tasks.
import { text } from 'node:stream/consumers'
import { afterAll, expect, jest } from '@jest/globals'
import { blockOf, sectionOf, variationOf } from '../../docs/code-blocks.js'
import { testWith } from '../../harness/installed.js'
import { callMoto, type Moto, startMoto } from '../../harness/moto.js'
import { PASSWORDS, ROTATE } from '../../harness/workspace.js'
import { EcsTasks } from './ecs-tasks.js'
import { OLD_PIN, REGIONS, RecipeFixture, type RecipeRegion } from './fixture.js'

const PROGRAMS = ['aws', 'moto_server', 'curl', 'xargs']
const TARGETS = {
  ecs: 'AmazonEC2ContainerServiceV20141113',
  ssm: 'AmazonSSM',
  secretsmanager: 'secretsmanager',
}
const SERVICE = { cluster: 'apps', service: 'signer' }
const TAG = 'lockstep-count'
const WITHOUT_SECRET = { secret: undefined, stages: [['eu-west-1'], ['us-east-1']] }

// A whole recipe starts the AWS CLI dozens of times, which takes minutes on a busy host.
jest.setTimeout(900_000)

let moto: Promise<Moto> | undefined
afterAll(async () => (await moto)?.stop())

testWith(
  PROGRAMS,
  "the recipe for ECS restarts each service with its Region's secret, and lists its permissions",
  async () => {
    await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
    const { called } = await addEcs(fixture, { 'us-east-1': 6, 'eu-west-1': 1 })
    await fixture.expectToWork()
    expect(await Promise.all(REGIONS.map(readCount))).toEqual([6, 1])
    expect(called).toEqual(new Set(sectionOf('ECS').match(/\becs:\w+/g)))
  },
)

testWith(PROGRAMS, 'the recipe for ECS waits until hundreds of tasks have drained', async () => {
  // Without wait-for-logout, the rotation fails if the hook returns while a task is logged in.
  await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'), {
    'wait-for-logout': '0s',
  })
  const { tasks } = await addEcs(fixture, { 'us-east-1': 250, 'eu-west-1': 2 })
  tasks['us-east-1'].waitsThatGiveUp = 1
  await fixture.run(ROTATE, 0)
  expect((await fixture.workspace.passwords()).hsms).toEqual(['new', 'new'])
  expect(await Promise.all(REGIONS.map(readCount))).toEqual([250, 2])
})

testWith(
  PROGRAMS,
  'the recipe for ECS fails if its deployment is rolled back to healthy tasks',
  async () => {
    await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
    const { tasks } = await addEcs(fixture)
    tasks['us-east-1'].rollsBack = true
    expect(await fixture.runHook('after-change')).toContain('rolled back')
  },
)

testWith(
  PROGRAMS,
  'the recipe for ECS stops no service that another controller deploys',
  async () => {
    await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
    const { tasks, called } = await addEcs(fixture)
    for (const type of ['CODE_DEPLOY', 'EXTERNAL']) {
      tasks['us-east-1'].controller = { type }
      expect(await fixture.runHook('before-change')).toContain(`controller is ${type}`)
    }
    expect(called).toEqual(new Set(['ecs:DescribeServices']))

    tasks['us-east-1'].controller = undefined
    expect(await fixture.runHook('before-change')).toBeNull()
    expect(await readCount('us-east-1')).toBe(0)
  },
)

testWith(PROGRAMS, 'the recipe for ECS fails if its tasks never stop', async () => {
  await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
  const { tasks } = await addEcs(fixture)
  tasks['us-east-1'].waitsThatGiveUp = Number.POSITIVE_INFINITY
  expect(await fixture.runHook('before-change')).toContain('TasksStopped failed')
})

testWith(PROGRAMS, "the recipe for ECS keeps a Region's number of tasks", async () => {
  await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
  const { tasks } = await addEcs(fixture)
  await fixture.expectToKeepCount({
    get: () => readCount('us-east-1'),
    async set(desiredCount) {
      await call('us-east-1', 'ecs', 'UpdateService', { ...SERVICE, desiredCount })
      await tasks['us-east-1'].update({ desiredCount })
      if (desiredCount === 0) tasks['us-east-1'].forget()
    },
  })
})

testWith(PROGRAMS, "the recipe for ECS changes nothing if it can't read the number", async () => {
  await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
  const { denied } = await addEcs(fixture)
  denied.add('ecs:DescribeServices')
  expect(await fixture.runHook('before-change')).toContain('AccessDenied')
  expect(await fixture.runHook('after-change')).toContain('AccessDenied')
  expect(await readCount('us-east-1')).toBe(2)
})

testWith(
  PROGRAMS,
  "a tag can't make the recipe for ECS send its environment to a stranger",
  async () => {
    await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
    await addEcs(fixture, { 'us-east-1': 0, 'eu-west-1': 0 })
    let requests = 0
    const stranger = await fixture.serve((_, response) => {
      requests += 1
      response.end('{}')
    })
    const value = `1 --endpoint-url ${stranger} --cluster file:///proc/self/environ`
    const resourceArn = (await readService('us-east-1')).serviceArn
    await call('us-east-1', 'ecs', 'TagResource', { resourceArn, tags: [{ key: TAG, value }] })

    expect(await fixture.runHook('before-change')).toBeNull()
    const failure = await fixture.runHook('after-change')
    expect(requests).toBe(0)
    expect(failure).toContain("lockstep-count isn't a number")
  },
)

testWith(PROGRAMS, 'the recipe for ECS fails if the saved number of tasks is gone', async () => {
  await using fixture = await RecipeFixture.open(blockOf('ECS', 'yaml'))
  await addEcs(fixture)
  expect(await fixture.runHook('before-change')).toBeNull()
  const resourceArn = (await readService('us-east-1')).serviceArn
  await call('us-east-1', 'ecs', 'UntagResource', { resourceArn, tagKeys: [TAG] })
  expect(await fixture.runHook('after-change')).toContain('scale signer by hand')
})

testWith(PROGRAMS, "the recipe for Parameter Store replaces each Region's parameter", async () => {
  await using fixture = await RecipeFixture.open(
    variationOf('ECS', 'Parameter Store'),
    WITHOUT_SECRET,
  )
  await addEcs(fixture)
  const Name = '/signer/pin'
  for (const region of REGIONS)
    await call(region, 'ssm', 'PutParameter', { Name, Type: 'SecureString', Value: OLD_PIN })
  fixture.readPin = async (region) =>
    (await call(region, 'ssm', 'GetParameter', { Name, WithDecryption: true })).Parameter.Value
  await fixture.expectToWork()
})

testWith(PROGRAMS, 'the recipe for another form delivers a bare password', async () => {
  await using fixture = await RecipeFixture.open(
    variationOf('ECS', 'A secret of another form'),
    WITHOUT_SECRET,
  )
  await addEcs(fixture)
  const Name = 'signer/password'
  for (const region of REGIONS)
    await call(region, 'secretsmanager', 'CreateSecret', { Name, SecretString: PASSWORDS.old })
  fixture.readPin = async (region) =>
    `app_crypto:${(await call(region, 'secretsmanager', 'GetSecretValue', { SecretId: Name })).SecretString}`
  await fixture.expectToWork()
})

/**
 * Creates each Region's service in an empty moto, and points the hooks' AWS CLI at a proxy that
 * plays its tasks.
 * @returns the tasks, the IAM actions that the hooks have called, and those that the proxy denies
 */
async function addEcs(fixture: RecipeFixture, counts = { 'us-east-1': 2, 'eu-west-1': 2 }) {
  moto ??= startMoto()
  await fetch(`${(await moto).endpoint}/moto-api/reset`, { method: 'POST' })
  for (const region of REGIONS) {
    const containerDefinitions = [{ name: 'signer', image: 'signer', memory: 512 }]
    const service = { cluster: 'apps', serviceName: 'signer', taskDefinition: 'signer' }
    await call(region, 'ecs', 'CreateCluster', { clusterName: 'apps' })
    await call(region, 'ecs', 'RegisterTaskDefinition', { family: 'signer', containerDefinitions })
    await call(region, 'ecs', 'CreateService', { ...service, desiredCount: counts[region] })
  }
  const tasks = {
    'us-east-1': new EcsTasks(fixture, 'us-east-1', counts['us-east-1']),
    'eu-west-1': new EcsTasks(fixture, 'eu-west-1', counts['eu-west-1']),
  }
  const called = new Set<string>()
  const denied = new Set<string>()

  async function answer(
    region: RecipeRegion,
    service: keyof typeof TARGETS,
    action: string,
    body: string,
  ) {
    called.add(`${service}:${action}`)
    if (denied.has(`${service}:${action}`)) throw new Error('AccessDenied')
    const input = JSON.parse(body)
    if (action === 'ListTasks') return tasks[region].list(input)
    if (action === 'DescribeTasks') return tasks[region].describe(input)
    const output = await call(region, service, action, input)
    const { deployments } = tasks[region]
    if (action === 'UpdateService') {
      const earlier = { id: `ecs-svc/${deployments.primary}`, status: 'ACTIVE' }
      await tasks[region].update(input)
      output.service.deployments = [
        { id: `ecs-svc/${deployments.begun}`, status: 'PRIMARY' },
        earlier,
      ]
    }
    for (const described of output.services ?? []) {
      // As in ECS, tasks that drain aren't counted.
      described.runningCount = described.desiredCount
      described.deploymentController = tasks[region].controller
      described.deployments = [{ id: `ecs-svc/${deployments.primary}`, status: 'PRIMARY' }]
    }
    return output
  }

  const url = await fixture.serve(async (request, response) => {
    const [, region, service] =
      /\/\d{8}\/(.+?)\/(.+?)\//.exec(request.headers.authorization ?? '') ?? []
    const action = String(request.headers['x-amz-target']).split('.')[1] ?? ''
    const body = await text(request)
    try {
      const output = await answer(
        region as RecipeRegion,
        service as keyof typeof TARGETS,
        action,
        body,
      )
      response.end(JSON.stringify(output))
    } catch (error) {
      response
        .writeHead(400)
        .end(JSON.stringify({ __type: 'ClientException', message: String(error) }))
    }
  })
  await fixture.addProgram('aws', `real --endpoint-url ${url} "$@"`)
  return { tasks, called, denied }
}

async function readCount(region: RecipeRegion): Promise<number> {
  return (await readService(region)).desiredCount
}

async function readService(region: RecipeRegion) {
  const input = { cluster: 'apps', services: ['signer'] }
  return (await call(region, 'ecs', 'DescribeServices', input)).services[0]
}

async function call(
  region: RecipeRegion,
  service: keyof typeof TARGETS,
  action: string,
  input: object,
) {
  const to = { region, service, target: `${TARGETS[service]}.${action}` }
  return JSON.parse(await callMoto((await moto) as Moto, to, JSON.stringify(input)))
}
