// The recipes that call kubectl, against a kube-apiserver. Each Region is a namespace there, and a stand-in for
// the controllers restarts the applications and reports the rollout.
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, expect } from '@jest/globals'
import { parse } from 'yaml'
import { testWith } from '../helpers/installed.js'
import { tempFolders } from '../helpers/temp-folder.js'
import { KubeApi, USER_TOKEN } from './kube-api.js'
import { blockOf } from './page.js'
import { OLD_PIN, REGIONS, type Region, Scene } from './scene.js'

const PROGRAMS = ['kubectl', 'kube-apiserver', 'etcd']
const ROLE = blockOf('Kubernetes with a Secret', 'yaml', { index: 1 })
const POD = {
  metadata: { name: 'signer', labels: { app: 'signer' } },
  spec: { containers: [{ name: 'signer', image: 'signer' }] },
}

const api = new KubeApi()
let started: Promise<void> | undefined
afterAll(() => api.stop())
const newFolder = tempFolders()

testWith(
  PROGRAMS,
  "the recipe for a Secret changes the PIN, and keeps the Secret's other keys",
  async () => {
    await using scene = await Scene.open(blockOf('Kubernetes with a Secret', 'yaml'))
    using _controllers = await deploy(scene, 'own', ROLE)
    scene.readPin = async (region) => pinOf(await readSecret(`own-${region}`))
    await scene.expectToWork()
    const { data, metadata } = await readSecret('own-eu-west-1')
    expect([atob(data.slot), metadata.annotations]).toEqual(['one', undefined])
  },
)

testWith(
  PROGRAMS,
  "the recipe for a copied secret doesn't let pods start with the old copy",
  async () => {
    await using scene = await Scene.open(
      blockOf('Kubernetes with External Secrets or the CSI driver', 'yaml'),
    )
    using _controllers = await deploy(scene, 'copy', ROLE.replace('[get, patch]', '[get, delete]'))
    const readOriginal = scene.readPin
    // Like those two programs, this makes a copy only if there is none.
    scene.readPin = async (region) =>
      pinOf(
        (await readSecret(`copy-${region}`)) ??
          (await createSecret(`copy-${region}`, await readOriginal(region))),
      )
    await scene.expectToWork()
  },
)

/** Deploys the application into the namespaces PREFIX-REGION, and gives the hooks a context for each. */
async function deploy(scene: Scene, prefix: string, role: string): Promise<Disposable> {
  started ??= newFolder().then((folder) => api.start(folder))
  await started
  const watches = await Promise.all(
    REGIONS.map(async (region) => {
      await createApplication(`${prefix}-${region}`, role)
      return control(scene, region, `${prefix}-${region}`)
    }),
  )
  const kubeconfig = {
    clusters: [{ name: 'test', cluster: { server: api.url, 'insecure-skip-tls-verify': true } }],
    users: [{ name: 'lockstep', user: { token: USER_TOKEN } }],
    contexts: REGIONS.map((name) => ({
      name,
      context: { cluster: 'test', user: 'lockstep', namespace: `${prefix}-${name}` },
    })),
  }
  scene.env['KUBECONFIG'] = join(scene.site.folder, 'kubeconfig')
  await writeFile(scene.env['KUBECONFIG'], JSON.stringify(kubeconfig))
  return {
    [Symbol.dispose]() {
      for (const watch of watches) watch.destroy()
    },
  }
}

async function createApplication(namespace: string, role: string): Promise<void> {
  const rbac = `/apis/rbac.authorization.k8s.io/v1/namespaces/${namespace}`
  await api.call('POST', '/api/v1/namespaces', { metadata: { name: namespace } })
  await api.call('POST', `${rbac}/roles`, parse(role))
  await api.call('POST', `${rbac}/rolebindings`, {
    metadata: { name: 'lockstep' },
    roleRef: { kind: 'Role', name: 'lockstep' },
    subjects: [{ kind: 'User', name: 'lockstep' }],
  })
  await createSecret(namespace, OLD_PIN)
  const pods = `/api/v1/namespaces/${namespace}/pods`
  await api.call('POST', pods, POD)
  // Scaling down doesn't delete a pod that was evicted.
  await api.call('POST', pods, { ...POD, metadata: { ...POD.metadata, name: 'evicted' } })
  await api.call('PATCH', `${pods}/evicted/status`, { status: { phase: 'Failed' } })
  await api.call('POST', `/apis/apps/v1/namespaces/${namespace}/deployments`, {
    metadata: { name: 'signer' },
    spec: { replicas: 2, selector: { matchLabels: POD.metadata.labels }, template: POD },
  })
}

/** Stops or restarts a Region's application whenever its Deployment changes, until the returned watch is destroyed. */
async function control(scene: Scene, region: Region, namespace: string) {
  const deployments = `/apis/apps/v1/namespaces/${namespace}/deployments`
  const pods = `/api/v1/namespaces/${namespace}/pods`
  const signer = scene.signers[region]

  async function reconcile(observedGeneration: number, replicas: number): Promise<void> {
    if (replicas === 0 && signer.isLoggedIn) await untilWaiting()
    await signer.stop()
    await api.call('DELETE', `${pods}/signer`)
    if (replicas > 0) {
      await api.call('POST', pods, POD)
      await scene.restart(region)
    }
    const ready = signer.isHealthy ? replicas : 0
    const reason = ready === replicas ? 'NewReplicaSetAvailable' : 'ProgressDeadlineExceeded'
    const conditions = [{ type: 'Progressing', status: 'Unknown', reason }]
    const counts = {
      replicas,
      updatedReplicas: replicas,
      readyReplicas: ready,
      availableReplicas: ready,
    }
    await api.call('PATCH', `${deployments}/signer/status`, {
      status: { observedGeneration, conditions, ...counts },
    })
  }

  const watch = await api.open('GET', `${deployments}?watch=true`)
  let seen = 1
  let work = Promise.resolve()
  createInterface({ input: watch })
    .on('error', () => undefined)
    .on('line', (line) => {
      const { metadata, spec } = JSON.parse(line).object
      if (metadata.generation <= seen) return
      seen = metadata.generation
      work = work.then(() => reconcile(metadata.generation, spec.replicas))
    })
  return watch
}

/** Returns once kubectl watches a pod, so that it has one to wait for, as it would in a real cluster. */
async function untilWaiting(): Promise<void> {
  const watching = /^apiserver_longrunning_requests.*resource="pods",scope="resource".* [1-9]/m
  while (!watching.test(await text(await api.open('GET', '/metrics')))) await sleep(100)
}

function createSecret(namespace: string, pin: string) {
  const secret = { metadata: { name: 'signer-hsm' }, stringData: { pin, slot: 'one' } }
  return api.call('POST', `/api/v1/namespaces/${namespace}/secrets`, secret)
}

function readSecret(namespace: string) {
  return api.call('GET', `/api/v1/namespaces/${namespace}/secrets/signer-hsm`)
}

function pinOf({ data }: { data: { pin: string } }): string {
  return atob(data.pin)
}
