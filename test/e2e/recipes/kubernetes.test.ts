// The recipes that call kubectl, against a kube-apiserver for each Region. A stand-in for EKS tells
// the AWS CLI where they are.
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, expect } from '@jest/globals'
import { parse, parseAllDocuments } from 'yaml'
import { blockOf, variationOf } from '../../docs/code-blocks.js'
import { testWith } from '../../harness/installed.js'
import { tempFolders } from '../../harness/temp-folder.js'
import { ROTATE } from '../../harness/workspace.js'
import { OLD_PIN, REGIONS, RecipeFixture, type RecipeRegion, SECRET } from './fixture.js'
import { KubeApi, USER_TOKEN } from './kube-api.js'
import { KubeCluster, prepareCluster } from './kube-cluster.js'

const PROGRAMS = ['aws', 'kubectl', 'kube-apiserver', 'etcd', 'curl']
const NO_DOWNTIME = 'Kubernetes without downtime'
const WITH_SECRET = 'Kubernetes with a Secret'
const [ROLE, BINDING] = parseAllDocuments(blockOf(NO_DOWNTIME, 'yaml', { index: 1 })).map(
  (document) => document.toJS(),
)
const SECRET_RULES = blockOf(WITH_SECRET, 'yaml', { index: 1 })
const COPY_RULES = SECRET_RULES.replace('[get, patch]', '[get, delete]')
const ALTERNATE = { users: ['app_crypto', 'app_b'], alternate: true, secret: SECRET }
const REPLICAS = { 'us-east-1': 6, 'eu-west-1': 1 }

const apis = { 'us-east-1': new KubeApi(), 'eu-west-1': new KubeApi() }
let started: Promise<unknown> | undefined
afterAll(() => Promise.all(REGIONS.map((region) => apis[region].stop())))
const newFolder = tempFolders()

testWith(
  PROGRAMS,
  'the recipe without downtime moves the pods to the other user, and never stops them',
  async () => {
    await using fixture = await RecipeFixture.open(blockOf(NO_DOWNTIME, 'yaml'), ALTERNATE)
    await using clusters = await deploy(fixture, ROLE.rules)
    const readOriginal = fixture.readPin
    fixture.readPin = (region) => clusters[region].readPin()
    for (const region of REGIONS) {
      await fixture.signers[region].generateKey(OLD_PIN)
      let refreshes = 0
      // Secrets Manager may still return the previous value at first.
      clusters[region].onRefresh = async () => {
        refreshes += 1
        if (refreshes > 1) await clusters[region].writePin(await readOriginal(region))
      }
    }
    await mkdir(join(fixture.workspace.folder, '.kube'))
    await writeFile(join(fixture.workspace.folder, '.kube/config'), '# my own')

    await fixture.run(ROTATE, 0)
    for (const region of REGIONS) {
      expect(fixture.signers[region]).toMatchObject({ user: 'app_b', isLoggedIn: true })
      expect(clusters[region].wasDown).toBe(false)
      expect(await clusters[region].readReplicas()).toBe(REPLICAS[region])
    }
    expect(await fixture.workspace.read('.kube/config')).toBe('# my own')
    expect(await readdir(fixture.workspace.folder)).not.toContainEqual(
      expect.stringMatching(/^tmp\./),
    )

    fixture.signers['us-east-1'].isBroken = true
    expect(await fixture.run('repair --restart --yes', 4)).toContain(
      'exceeded its progress deadline',
    )
  },
)

testWith(
  PROGRAMS,
  "the recipe without downtime restarts no pod if the copy isn't refreshed",
  async () => {
    await using fixture = await RecipeFixture.open(blockOf(NO_DOWNTIME, 'yaml'), ALTERNATE)
    await using clusters = await deploy(fixture, ROLE.rules)
    fixture.readPin = (region) => clusters[region].readPin()
    const running = fixture.signers['us-east-1']
    expect(await fixture.run(ROTATE, 4)).toContain('signer-hsm lacks the new login')
    expect(running).toMatchObject({ user: 'app_crypto', isLoggedIn: true, starts: 1 })
  },
)

testWith(
  PROGRAMS,
  'the recipe for a Secret changes the PIN, and keeps the replicas and the other keys, also through Flux',
  async () => {
    await using fixture = await RecipeFixture.open(substituteAsFlux(blockOf(WITH_SECRET, 'yaml')))
    await using clusters = await deploy(fixture, parse(SECRET_RULES))
    fixture.readPin = (region) => clusters[region].readPin()
    await fixture.expectToWork()
    const { data, metadata } = await clusters['eu-west-1'].readSecret()
    expect(atob(data.slot)).toBe('one')
    expect(metadata.annotations).toBeUndefined()
    for (const region of REGIONS)
      expect(await clusters[region].readReplicas()).toBe(REPLICAS[region])
  },
)

testWith(
  PROGRAMS,
  "the recipe for a copied secret doesn't let pods start with the old copy",
  async () => {
    await using fixture = await RecipeFixture.open(variationOf(WITH_SECRET, WITH_SECRET), {
      secret: SECRET,
    })
    await using clusters = await deploy(fixture, parse(COPY_RULES))
    const readOriginal = fixture.readPin
    // Like External Secrets and the CSI driver, this makes a copy only if there is none.
    fixture.readPin = async (region) => {
      const cluster = clusters[region]
      if (!(await cluster.readSecret())) await cluster.writePin(await readOriginal(region))
      return cluster.readPin()
    }
    await fixture.expectToWork()
  },
)

testWith(PROGRAMS, "the recipe for a Secret keeps a Region's number of replicas", async () => {
  // This variation runs without lockstep's state.
  await using fixture = await RecipeFixture.open(variationOf(WITH_SECRET, WITH_SECRET))
  await using clusters = await deploy(fixture, parse(COPY_RULES))
  const cluster = clusters['us-east-1']
  await fixture.expectToKeepCount({
    get: () => cluster.readReplicas(),
    set: (count) => cluster.scale(count),
  })
})

testWith(
  PROGRAMS,
  'the recipe for a Secret restarts running pods, and scales a paused Deployment up',
  async () => {
    await using fixture = await RecipeFixture.open(variationOf(WITH_SECRET, WITH_SECRET))
    await using clusters = await deploy(fixture, parse(COPY_RULES))
    const running = fixture.signers['us-east-1']
    expect(await fixture.runHook('after-change')).toBeNull()
    expect(running.isLoggedIn).toBe(false)

    expect(await fixture.runHook('before-change')).toBeNull()
    await clusters['us-east-1'].pause()
    expect(await fixture.runHook('after-change')).toBeNull()
    expect(fixture.signers['us-east-1'].isLoggedIn).toBe(true)
  },
)

testWith(
  PROGRAMS,
  "the recipe for a Secret waits for a Job's pod only until that completes",
  async () => {
    const withFewPolls = blockOf(WITH_SECRET, 'yaml').replace(
      'sleep 2',
      'sleep 2; ((SECONDS += 600))',
    )
    await using fixture = await RecipeFixture.open(withFewPolls)
    await using clusters = await deploy(fixture, parse(SECRET_RULES))
    const cluster = clusters['us-east-1']
    await cluster.setOtherPod('nightly', 'Running')
    expect(await fixture.runHook('before-change')).toContain("haven't stopped: pod/nightly")

    cluster.passTime = () => cluster.setOtherPod('nightly', 'Succeeded')
    expect(await fixture.runHook('before-change')).toBeNull()
  },
)

testWith(
  PROGRAMS,
  'the recipe for a Secret stops nothing if it may not list the pods',
  async () => {
    await using fixture = await RecipeFixture.open(blockOf(WITH_SECRET, 'yaml'))
    await using clusters = await deploy(fixture, parse(SECRET_RULES.replace('[list]', '[get]')))
    expect(await fixture.runHook('before-change')).toContain('pods is forbidden')
    expect(await clusters['us-east-1'].readReplicas()).toBe(REPLICAS['us-east-1'])
  },
)

testWith(PROGRAMS, 'the recipe for a Secret keeps waiting after a poll has failed', async () => {
  await using fixture = await RecipeFixture.open(blockOf(WITH_SECRET, 'yaml'))
  await using _clusters = await deploy(fixture, parse(SECRET_RULES))
  const failAfterScale =
    'if [ -e scaled ]; then rm scaled; exit 1; fi; [ "$1" != scale ] || touch scaled; real "$@"'
  await fixture.addProgram('kubectl', failAfterScale)
  expect(await fixture.runHook('before-change')).toBeNull()
  expect(fixture.signers['us-east-1'].isLoggedIn).toBe(false)
})

testWith(PROGRAMS, 'the recipe for a Secret takes only digits from its annotation', async () => {
  await using fixture = await RecipeFixture.open(variationOf(WITH_SECRET, WITH_SECRET))
  await using clusters = await deploy(fixture, parse(COPY_RULES))
  let requests = 0
  const stranger = await fixture.serve((_, response) => {
    requests += 1
    response.writeHead(403).end()
  })
  expect(await fixture.runHook('before-change')).toBeNull()
  await clusters['us-east-1'].writeSavedCount(`1 --server ${stranger}`)
  const failure = await fixture.runHook('after-change')
  expect(requests).toBe(0)
  expect(failure).toContain("lockstep-count isn't a number")
})

testWith(
  PROGRAMS,
  'the recipe for a Secret fails if a Region that had replicas ends without any',
  async () => {
    await using fixture = await RecipeFixture.open(variationOf(WITH_SECRET, WITH_SECRET))
    await using clusters = await deploy(fixture, parse(COPY_RULES))
    expect(await fixture.runHook('before-change')).toBeNull()
    await clusters['us-east-1'].writeSavedCount(null)
    expect(await fixture.runHook('after-change')).toContain('scale signer by hand')

    // The number is back, but scaling has no effect, as if another tool had undone it.
    await clusters['us-east-1'].writeSavedCount('6')
    await fixture.addProgram('kubectl', '[ "$1" = scale ] || real "$@"')
    expect(await fixture.runHook('after-change')).toMatch(/successfully rolled out.*error: /s)
  },
)

/**
 * Replaces each variable in braces by its default, as Flux does in a Kustomization with
 * `postBuild`.
 */
function substituteAsFlux(settings: string): string {
  return settings.replace(/\$\{\w+(?::?[-=](.*?))?\}/g, '$1')
}

/**
 * Deploys the application into each Region's cluster, with the page's Role and these rules in it.
 */
async function deploy(fixture: RecipeFixture, rules: object[]) {
  started ??= Promise.all(REGIONS.map((region) => startCluster(apis[region])))
  await started
  await addEks(fixture)
  const clusters = {
    'us-east-1': new KubeCluster(apis['us-east-1'], fixture, 'us-east-1'),
    'eu-west-1': new KubeCluster(apis['eu-west-1'], fixture, 'eu-west-1'),
    async [Symbol.asyncDispose]() {
      for (const region of REGIONS) await clusters[region][Symbol.asyncDispose]()
    },
  }
  for (const region of REGIONS)
    await clusters[region].deploy(REPLICAS[region], { ...ROLE, rules }, BINDING)
  const url = await fixture.serve(async (request, response) => {
    await clusters[request.url?.slice(1) as RecipeRegion].passTime()
    response.end()
  })
  await fixture.addProgram('sleep', `curl --silent "${url}/$LOCKSTEP_REGION"`)
  return clusters
}

async function startCluster(api: KubeApi): Promise<void> {
  await api.start(await newFolder())
  await prepareCluster(api)
}

/**
 * Answers the AWS CLI's DescribeCluster, and replaces `aws eks get-token`, whose tokens only EKS
 * accepts.
 */
async function addEks(fixture: RecipeFixture): Promise<void> {
  const url = await fixture.serve(({ headers }, response) => {
    const region = REGIONS.find((name) =>
      headers.authorization?.includes(`/${name}/`),
    ) as RecipeRegion
    const cluster = {
      name: 'apps',
      arn: `arn:aws:eks:${region}:111122223333:cluster/apps`,
      status: 'ACTIVE',
      endpoint: apis[region].url,
      certificateAuthority: { data: apis[region].certificate },
    }
    response.end(JSON.stringify({ cluster }))
  })
  const credential = JSON.stringify({
    apiVersion: 'client.authentication.k8s.io/v1beta1',
    kind: 'ExecCredential',
    status: { token: USER_TOKEN },
  })
  await fixture.addProgram(
    'aws',
    `case $* in *get-token*) echo '${credential}' ;; *) real --endpoint-url ${url} "$@" ;; esac`,
  )
}
